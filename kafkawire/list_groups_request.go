package kafkawire

import "fmt"

// A ListGroupsRequest (API key 16, v0 to v5) lists the groups that the broker coordinates.
//
//	StatesFilter   []string  v4 and later
//	TypesFilter    []string  v5 and later; encoded as an empty array, skipped when decoding
//	tagged fields            v3 and later
//
// The request uses header v1 in versions 0 to 2, and header v2 in versions 3 and later.
//
// Source: ListGroupsRequest.json; KIP-518 (v4), KIP-848 (v5).
type ListGroupsRequest struct {
	// States filters the groups by state, such as "Stable". An empty filter selects all groups. Spell a state exactly as
	// Kafka does, because older brokers don't ignore the letter case.
	States []string
}

// APIKey returns [APIKeyListGroups].
func (*ListGroupsRequest) APIKey() APIKey { return APIKeyListGroups }

func (m *ListGroupsRequest) fields(c *codec) {
	if c.version < 4 && len(m.States) > 0 {
		c.refuse("StatesFilter", fmt.Errorf("%w: below v4 a broker lists groups of all states", ErrNotExpressible))
	}
	if c.version >= 4 {
		c.strings("StatesFilter", &m.States)
	}
	if c.version >= 5 {
		c.unusedStrings("TypesFilter")
	}
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *ListGroupsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "ListGroupsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *ListGroupsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "ListGroupsRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
