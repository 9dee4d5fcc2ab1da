package kafkawire

import "fmt"

// A ListGroupsRequest (key 16, v0 to v5) lists the groups that the broker coordinates.
//
//	StatesFilter   []string  v4 and later
//	TypesFilter    []string  v5 and later
//	tagged fields            v3 and later
//
// Request header v1 for v0 to v2, v2 for v3 and later.
//
// Source: ListGroupsRequest.json; KIP-518 (v4), KIP-848 (v5).
type ListGroupsRequest struct {
	// States and Types select groups, such as "Stable" and "share". Empty selects all.
	// Brokers ignore the case.
	States []string
	Types  []string
}

// APIKey returns [APIKeyListGroups].
func (*ListGroupsRequest) APIKey() APIKey { return APIKeyListGroups }

func (m *ListGroupsRequest) fields(c *codec) {
	if c.version < 4 && len(m.States) > 0 {
		c.refuse("StatesFilter", fmt.Errorf("%w: below v4 a broker lists groups of all states", ErrNotExpressible))
	}
	if c.version < 5 && len(m.Types) > 0 {
		c.refuse("TypesFilter", fmt.Errorf("%w: below v5 a broker lists groups of all types", ErrNotExpressible))
	}
	if c.version >= 4 {
		c.strings("StatesFilter", &m.States)
	}
	if c.version >= 5 {
		c.strings("TypesFilter", &m.Types)
	}
}

// Encode appends the body; see [Request].
func (m *ListGroupsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "ListGroupsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request].
func (m *ListGroupsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "ListGroupsRequest", m.APIKey(), v)
	var d ListGroupsRequest
	d.fields(&c)
	return decoded(m, d, c.end())
}
