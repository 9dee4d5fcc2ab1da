package apicodec

import "google.golang.org/grpc/status"

// Detail decodes the first detail of type T in a status. It returns nil if there is none.
func Detail[T any](s *status.Status) *T {
	for _, d := range s.Details() {
		if found, ok := d.(*T); ok {
			return found
		}
	}
	return nil
}
