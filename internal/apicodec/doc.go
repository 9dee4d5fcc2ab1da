// Package apicodec encodes the messages of the API as JSON and as protobuf. REST, the console and the CLI all use it, so
// they write the same JSON.
//
// A FindCoordinatorsResponse can be long, so it has hand-written JSON and protobuf encoders that avoid reflection.
// GetCoordinatorResponse has a hand-written JSON encoder only. If you add a field to one of these responses, or to a
// message inside them, update json.go. If the field can occur in a FindCoordinatorsResponse, update protobuf.go too. New
// fields inside an Explanation need no change here, because explanations are always encoded by the protobuf library.
package apicodec
