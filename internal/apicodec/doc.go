// Package apicodec encodes the messages of the API as JSON and as protobuf. REST, the console and the CLI all use it, so
// they write the same JSON.
//
// Responses to lookups can be long, so they have hand-written encoders that avoid reflection. If you add a field to such
// a response, also add it to json.go and protobuf.go.
package apicodec
