// Package coordsvcv1 has the messages and the gRPC client of coordsvc's API.
package coordsvcv1
