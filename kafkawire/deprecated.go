package kafkawire

// DecodeSharing is like DecodeFor, but takes the request's keys instead of their number. A response below v4 doesn't
// repeat the key, so DecodeSharing sets the coordinator's Key to keys[0]. If keys is nil, DecodeSharing just calls Decode.
//
// Deprecated: use DecodeFor. The last argument has no effect.
func (m *FindCoordinatorResponse) DecodeSharing(src []byte, v Version, keys []string, _ *Hosts) error {
	if keys == nil {
		return m.Decode(src, v)
	}
	err := m.DecodeFor(src, v, len(keys))
	if err == nil && v < FirstBatched && len(keys) > 0 {
		m.Coordinators[0].Key = keys[0]
	}
	return err
}

// Hosts is an empty placeholder for the last argument of DecodeSharing.
//
// Deprecated: use [FindCoordinatorResponse.DecodeFor], which needs no Hosts.
type Hosts struct{}
