package kafkawire

import "fmt"

// MaxKeyLength is the maximum length of a key, in bytes. The limit is the same in all versions of FindCoordinator. A
// broker closes the connection if it gets a longer key.
const MaxKeyLength = maxStringLength

// FirstBatched is the first version of FindCoordinator with many keys in a request (KIP-699, Kafka 3.0).
const FirstBatched Version = 4

// A FindCoordinatorRequest (API key 10, v0 to v6) asks which broker coordinates each of its keys. The request has a side
// effect: if the internal topic for the key type doesn't exist, the broker creates it.
//
//	Key              string    v0 to v3
//	KeyType          int8      v1 and later; v0 is GROUP
//	CoordinatorKeys  []string  v4 and later
//	tagged fields              v3 and later
//
// The request uses header v1 in versions 0 to 2, and header v2 in versions 3 and later. Three versions change the
// behavior, but not the fields. From v2 on, the broker responds first and throttles afterward. From v5 on, it may return
// TRANSACTION_ABORTABLE. Version 6 allows the key type SHARE.
//
// Source: FindCoordinatorRequest.json; KIP-699 (v4), KIP-890 (v5), KIP-932 (v6).
type FindCoordinatorRequest struct {
	KeyType KeyType
	// Keys must have exactly one element below v4, and can have any number from v4 on. Duplicates are allowed. Each key
	// can have up to [MaxKeyLength] bytes. Encode writes the bytes unchanged, and brokers read them as UTF-8.
	Keys []string
}

// APIKey returns [APIKeyFindCoordinator].
func (*FindCoordinatorRequest) APIKey() APIKey { return APIKeyFindCoordinator }

// For speed, this request is encoded and decoded by hand, and not with a [codec] like most messages. Every lookup encodes
// it, and a codec would need 60% more CPU instructions for one key, and 35% more for 500 keys.

func (m *FindCoordinatorRequest) check(v Version) error {
	c := checker{message: "FindCoordinatorRequest", version: v}
	c.requireSupported(APIKeyFindCoordinator)
	first, known := m.KeyType.MinVersion()
	switch {
	case !known:
		c.refuse("KeyType", fmt.Errorf("%w: %v is not known", ErrKeyType, m.KeyType))
	case v < first:
		c.refuse("KeyType", fmt.Errorf("%w: %v needs v%d or later", ErrKeyType, m.KeyType, first))
	case v < FirstBatched && len(m.Keys) != 1:
		c.refuse("Key", fmt.Errorf("%w: %d, but below v%d a request carries exactly one", ErrKeyCount, len(m.Keys), FirstBatched))
	}
	for i, key := range m.Keys {
		if len(key) > MaxKeyLength {
			c.refuse(fmt.Sprintf("key %d", i), fmt.Errorf("%w: %d bytes, at most %d", ErrKeyTooLong, len(key), MaxKeyLength))
			break
		}
	}
	return c.err
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *FindCoordinatorRequest) Encode(dst []byte, v Version) ([]byte, error) {
	if err := m.check(v); err != nil {
		return dst, err
	}
	w := newBodyWriter(dst, APIKeyFindCoordinator, v)
	if v < FirstBatched {
		w.string(m.Keys[0])
	}
	if v >= 1 {
		w.int8(int8(m.KeyType))
	}
	if v >= FirstBatched {
		w.array(len(m.Keys))
		for _, key := range m.Keys {
			w.string(key)
		}
	}
	w.tags()
	return w.dst, nil
}

// Decode implements [Request]. It fills m from src, a body in version v. It accepts an unknown key type, so that a test
// broker can respond with an error.
func (m *FindCoordinatorRequest) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "FindCoordinatorRequest", version: v}
	r.startBody(APIKeyFindCoordinator)
	var d FindCoordinatorRequest
	if v < FirstBatched {
		d.Keys = []string{r.string("Key")}
	}
	if v >= 1 {
		d.KeyType = KeyType(r.int8("KeyType"))
	}
	if v >= FirstBatched {
		d.Keys = r.strings("CoordinatorKeys", r.array("CoordinatorKeys", r.minString()))
	}
	r.tags()
	return decoded(m, d, r.end())
}
