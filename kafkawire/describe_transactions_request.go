package kafkawire

// A DescribeTransactionsRequest (API key 65, v0) asks the coordinator for the state of transactional ids. The error
// codes in the response also show whether the broker coordinates each id and has loaded its state.
//
//	TransactionalIds  []string
//	tagged fields
//
// The request always uses header v2.
//
// Source: DescribeTransactionsRequest.json; KIP-664.
type DescribeTransactionsRequest struct {
	TransactionalIDs []string
}

// APIKey returns [APIKeyDescribeTransactions].
func (*DescribeTransactionsRequest) APIKey() APIKey { return APIKeyDescribeTransactions }

func (m *DescribeTransactionsRequest) fields(c *codec) {
	c.strings("TransactionalIds", &m.TransactionalIDs)
}

// Encode implements [Request]. It appends the body in version v to dst.
func (m *DescribeTransactionsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeTransactionsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode implements [Request]. It fills m from src, a body in version v.
func (m *DescribeTransactionsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeTransactionsRequest", m.APIKey(), v)
	return c.decode(m, func() { m.fields(&c) })
}
