// Package apicodec encodes the messages of the API as JSON and as protobuf. REST, the console and
// the terminal write the same JSON.
//
// It writes the responses to lookups by hand, because they can be long. A new field in such a
// response goes into json.go and protobuf.go.
package apicodec
