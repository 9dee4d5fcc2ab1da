package kafkawire

// A DescribeTransactionsResponse (key 65, v0) has the state of each transactional id of
// the request.
//
//	ThrottleTimeMs            int32
//	TransactionStates         []Transaction
//	  ErrorCode               int16
//	  TransactionalId         string
//	  TransactionState        string
//	  TransactionTimeoutMs    int32
//	  TransactionStartTimeMs  int64
//	  ProducerId              int64    written as 0, not read
//	  ProducerEpoch           int16    written as 0, not read
//	  Topics                  []Topic
//	    Topic                 string
//	    Partitions            []int32  written as empty, not read
//	    tagged fields
//	  tagged fields
//	tagged fields
//
// Response header v1.
//
// Source: DescribeTransactionsResponse.json; KIP-664.
type DescribeTransactionsResponse struct {
	// ThrottleMillis is the time for which the broker holds back further requests.
	ThrottleMillis int32
	Transactions   []DescribedTransaction
}

// A DescribedTransaction is one transactional id in a [DescribeTransactionsResponse].
type DescribedTransaction struct {
	// ErrorCode is NONE or TRANSACTIONAL_ID_NOT_FOUND if the broker coordinates the id.
	ErrorCode ErrorCode
	ID        string
	State     string // such as "Ongoing"; "" after an error
	// StartMillis is when the transaction began, in milliseconds since 1970, or -1 if none
	// has begun. It has no meaning after an error.
	StartMillis int64
	// TimeoutMillis is the transaction.timeout.ms of the producer.
	TimeoutMillis int32
	// Topics are those of the open transaction that the client may describe. While the transaction ends, they are
	// the topics that still lack its marker.
	Topics List[string]
}

// minDescribedTransaction is the smallest size of a transaction, in bytes.
const minDescribedTransaction = 2 + 1 + 1 + 4 + 8 + 8 + 2 + 1 + 1

// APIKey returns [APIKeyDescribeTransactions].
func (*DescribeTransactionsResponse) APIKey() APIKey { return APIKeyDescribeTransactions }

func (m *DescribeTransactionsResponse) check(v Version) error {
	c := checker{message: "DescribeTransactionsResponse", version: v}
	c.spoken(APIKeyDescribeTransactions)
	for i := range m.Transactions {
		c.string("TransactionalId", m.Transactions[i].ID)
		c.string("TransactionState", m.Transactions[i].State)
		c.strings("Topic", m.Transactions[i].Topics.Items())
	}
	return c.err
}

// Encode appends the body; see [Request].
func (m *DescribeTransactionsResponse) Encode(dst []byte, v Version) ([]byte, error) {
	if err := m.check(v); err != nil {
		return dst, err
	}
	w := writeBody(dst, APIKeyDescribeTransactions, v)
	w.int32(m.ThrottleMillis)
	w.array(len(m.Transactions))
	for i := range m.Transactions {
		t := &m.Transactions[i]
		w.int16(int16(t.ErrorCode))
		w.string(t.ID)
		w.string(t.State)
		w.int32(t.TimeoutMillis)
		w.int64(t.StartMillis)
		w.int64(0)
		w.int16(0)
		w.array(len(t.Topics.Items()))
		for _, topic := range t.Topics.Items() {
			w.string(topic)
			w.array(0)
			w.tags()
		}
		w.tags()
	}
	w.tags()
	return w.dst, nil
}

// Decode fills the message from a body; see [Request].
func (m *DescribeTransactionsResponse) Decode(src []byte, v Version) error {
	r := reader{src: src, message: "DescribeTransactionsResponse", version: v}
	r.body(APIKeyDescribeTransactions)
	d := DescribeTransactionsResponse{ThrottleMillis: r.int32("ThrottleTimeMs")}
	d.decodeTransactions(&r)
	r.tags()
	return decoded(m, d, r.end())
}

func (m *DescribeTransactionsResponse) decodeTransactions(r *reader) {
	n := r.array("TransactionStates", minDescribedTransaction)
	if n == 0 {
		return
	}
	m.Transactions = make([]DescribedTransaction, n)
	var topics blocks[string]
	r.enter("TransactionStates")
	for i := range m.Transactions {
		r.at(i)
		m.Transactions[i].decode(r, &topics)
	}
	r.leave()
}

func (t *DescribedTransaction) decode(r *reader, topics *blocks[string]) {
	t.ErrorCode = ErrorCode(r.int16("ErrorCode"))
	t.ID = r.string("TransactionalId")
	t.State = r.string("TransactionState")
	t.TimeoutMillis = r.int32("TransactionTimeoutMs")
	t.StartMillis = r.int64("TransactionStartTimeMs")
	r.int64("ProducerId")
	r.int16("ProducerEpoch")
	names := topics.array(r, "Topics", 1+1+1)
	t.Topics = ListOf(names)
	r.enter("Topics")
	for i := range names {
		r.at(i)
		names[i] = r.string("Topic")
		r.view("Partitions", 4*r.array("Partitions", 4), false)
		r.tags()
	}
	r.leave()
	r.tags()
}
