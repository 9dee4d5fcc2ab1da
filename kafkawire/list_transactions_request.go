package kafkawire

// A ListTransactionsRequest (API key 66, v0) lists the transactional ids that the broker coordinates.
//
//	StateFilters       []string  always empty
//	ProducerIdFilters  []int64   always empty
//	tagged fields
//
// The request always uses header v2.
//
// Source: ListTransactionsRequest.json; KIP-664.
type ListTransactionsRequest struct{}

// APIKey returns [APIKeyListTransactions].
func (*ListTransactionsRequest) APIKey() APIKey { return APIKeyListTransactions }

func (m *ListTransactionsRequest) fields(c *codec) {
	c.emptyArray("StateFilters")
	c.emptyArray("ProducerIdFilters")
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *ListTransactionsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "ListTransactionsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v. It fails if the request has a filter.
func (m *ListTransactionsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "ListTransactionsRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
