// Package auth finds out who is calling coordsvc, and which coordinator keys (such as group ids) that caller may look up.
// It doesn't know whether a call came over gRPC or REST: it takes the Credentials of a call, and returns a Caller or a
// RefusalError.
//
// Authentication has two layers, and a call must pass each layer that is configured:
//
//	certificate   The TLS handshake verifies it, and this package compares its names with the allowed
//	              subjects (subjects.go).
//	bearer token  A token from the token file (tokens.go), or a JWT from an OIDC issuer (oidc.go,
//	              keys.go, jwks.go). If both are configured, either kind is accepted. The user must
//	              have named the subject of a JWT (oidc_subjects.go).
//
// Each layer identifies the caller by one or more names, such as cert:orders.example, cert:spiffe://prod.example/orders,
// token:ci or jwt:8f14e45f. The policy (policy.go) is a file of rules that say which names may look up which keys.
package auth
