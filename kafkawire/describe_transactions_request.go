package kafkawire

// A DescribeTransactionsRequest (key 65, v0) asks the coordinator for the state of
// transactional ids. Like [OffsetFetchRequest] for groups, it shows whether a broker
// serves a transactional id.
//
//	TransactionalIds  []string
//	tagged fields
//
// Request header v2.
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

// Encode appends the body; see [Request].
func (m *DescribeTransactionsRequest) Encode(dst []byte, v Version) ([]byte, error) {
	c := encoder(dst, "DescribeTransactionsRequest", m.APIKey(), v)
	return c.encode(func() { m.fields(&c) })
}

// Decode fills the message from a body; see [Request].
func (m *DescribeTransactionsRequest) Decode(src []byte, v Version) error {
	c := decoder(src, "DescribeTransactionsRequest", m.APIKey(), v)
	var d DescribeTransactionsRequest
	d.fields(&c)
	return decoded(m, d, c.end())
}
