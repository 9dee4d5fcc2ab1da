// Package server has the listeners of coordsvc, the interceptors that every call
// passes, the REST gateway, the admin port, start and stop. The service itself is
// passed to New.
//
//	gRPC  grpc.Server ------------------------------.
//	                                                 >-- interceptors -- service
//	REST  restHandler -- grpc-gateway -- inProcess --'
//
// Both protocols run the same interceptors (New has their order and reasons), so
// a limit or an access check cannot be missing in one of them. In particular:
//
//   - authenticate (authstep.go) checks the client certificate and the Authorization header,
//     before anything else of the request is read.
//   - admission (limits.go) takes a permit, which is a place among the calls in flight,
//     and only then reads the request:
//     grpcRequest (receive.go) for gRPC, restCall (restrequest.go) for REST.
//   - policy (authstep.go) checks whether the caller may make this request.
//   - sharing (shares.go) keeps a cluster, and calls that are not lookups, within their shares of the limits.
//
// The pages of the console call inProcess, too (console.go).
//
// # Adding an RPC
//
//  1. api/proto/coordsvc/v1: describe the RPC in coordinators.proto and its REST path in
//     http.yaml. A request about one Kafka cluster needs the field cluster. openapi.yaml lists
//     the fields that a response always has. Run "make generate".
//  2. service: implement the method of CoordinatorService in a file of its own, such as
//     service/rpc_list_keys.go.
//  3. service/rpc_clusters.go: add the method to Clusters, which passes the call to its Kafka cluster.
//  4. inProcess (inprocess.go): add the method, so that REST and the console can call it.
//  5. authorize (authstep.go): decide who may call it. Until then it is refused.
//  6. If a command needs the RPC, add it to the interface client in cmd/coordsvc/client.go, and to
//     the client of --server in internal/remote/rpcs.go.
//  7. service/rpc_limits.go: give each repeated field a limit. If the response can be long, count it in memoryOf (memory.go).
//     If it is a list, add it to service.IsList.
//
// The compiler reports a missing step 3 or 4, and tests a missing rule or limit. The fields of a request
// are read from its query or JSON body by their types in the .proto. A message inside a request
// is not read, except Duration.
//
// A new field in the result of a lookup also goes into internal/apicodec, which
// encodes long responses by hand.
//
// To add an interceptor, give it a place in the chain in New (server.go).
package server
