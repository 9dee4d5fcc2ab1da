// Package apicodec encodes the messages of the API as JSON and as protobuf. REST, the console and the CLI all use it, so
// they write the same JSON.
//
// A FindCoordinatorsResponse can be long, so it has hand-written JSON and protobuf encoders that avoid reflection.
// GetCoordinatorResponse has a hand-written JSON encoder only. If you add a field to one of these responses, or to a
// message inside them, update the encoders in json.go and protobuf.go.
package apicodec
