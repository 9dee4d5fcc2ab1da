package pool

import (
	"context"
	"fmt"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// probeWindow is the maximum number of requests that [Lease.Probe] has in flight on one connection.
const probeWindow = 32

// Probe asks the broker whether it is serving as the coordinator of keys, which are group ids or transactional ids and
// need not exist. It returns one code for each key: NONE if the broker serves the key, COORDINATOR_LOAD_IN_PROGRESS while
// the broker is loading the key's partition, and NOT_COORDINATOR if the broker does not lead that partition. Other
// codes are possible too, such as an authorization error. If Probe fails, it also returns the codes received so far.
func (l *Lease) Probe(ctx context.Context, t kafkawire.KeyType, keys []string) ([]kafkawire.ErrorCode, error) {
	if len(keys) == 0 {
		return nil, nil
	}

	reqs, resps := make([]kafkawire.Request, len(keys)), make([]kafkawire.Response, len(keys))
	for n, key := range keys {
		if t == kafkawire.KeyTypeTransaction {
			reqs[n], resps[n] = &kafkawire.DescribeTransactionsRequest{TransactionalIDs: []string{key}}, new(kafkawire.DescribeTransactionsResponse)
		} else {
			reqs[n], resps[n] = &kafkawire.OffsetFetchRequest{GroupID: key}, new(kafkawire.OffsetFetchResponse)
		}
	}

	v, err := l.Version(reqs[0].APIKey())
	if err != nil {
		return nil, err
	}
	done, err := l.Exchange(ctx, reqs, resps, v, probeWindow)

	codes := make([]kafkawire.ErrorCode, done)
	for n := range codes {
		switch resp := resps[n].(type) {
		case *kafkawire.OffsetFetchResponse:
			codes[n] = resp.ErrorCode
		case *kafkawire.DescribeTransactionsResponse:
			if len(resp.Transactions) != 1 {
				return codes[:n], fmt.Errorf("%s returned %d transactional ids instead of one", l.Addr(), len(resp.Transactions))
			}
			if code := resp.Transactions[0].ErrorCode; code != kafkawire.ErrTransactionalIDNotFound {
				codes[n] = code
			}
		}
	}
	return codes, err
}
