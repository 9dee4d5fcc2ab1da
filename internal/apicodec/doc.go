// Package apicodec encodes the messages of the API as JSON and as protobuf. REST, the console and the CLI all use it, so
// they write the same JSON.
//
// A FindCoordinatorsResponse can be long, so it has hand-written encoders that avoid reflection. GetCoordinatorResponse
// has one for JSON only. If you add a field to these responses or to their results, update json.go and protobuf.go.
package apicodec
