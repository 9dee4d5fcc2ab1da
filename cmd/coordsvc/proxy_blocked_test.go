package main

import (
	"context"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// A filteredConn closes the connection when the client sends a request for the blocked API.
type filteredConn struct {
	net.Conn

	blocked kafkawire.APIKey
}

func (c filteredConn) Write(frame []byte) (int, error) {
	const sizeBytes = 4
	if api, _, _, err := kafkawire.DecodeRequestHeader(frame[sizeBytes:]); err == nil && api == c.blocked {
		return len(frame), c.Conn.(interface{ CloseWrite() error }).CloseWrite()
	}
	return c.Conn.Write(frame)
}

// withBlockedAPI returns a copy of the network in which a request for the given API closes its connection. This simulates
// a proxy that blocks the API.
func (n network) withBlockedAPI(api kafkawire.APIKey) network {
	n.Dial = func(ctx context.Context, protocol, addr string) (net.Conn, error) {
		conn, err := n.memory.DialContext(ctx, protocol, addr)
		if err != nil {
			return nil, err
		}
		return filteredConn{conn, api}, nil
	}
	return n
}

func TestCommandsDoNotBlameBrokersIfAProxyBlocksOneKafkaAPI(t *testing.T) {
	for _, tc := range []struct {
		api            kafkawire.APIKey
		scene, command string
		exit           int
		says           string // a regular expression that the output must match
	}{
		{kafkawire.APIKeyDescribeQuorum, "staging", "ok-to-stop 2 --ignore-quorum", exitOK, "It is safe"},
		{kafkawire.APIKeyDescribeQuorum, "staging", "is-whole --strict --ignore-quorum", exitOK, "is healthy"},
		{kafkawire.APIKeyDescribeQuorum, "staging", "ok-to-stop 2", exitFailed, "cannot tell.*answering DescribeQuorum.*--ignore-quorum"},
		{kafkawire.APIKeyDescribeQuorum, "staging", "brokers", exitOK, "(up.*){3}"},
		{kafkawire.APIKeyDescribeQuorum, "crashed", "ok-to-stop 1 --ignore-quorum", exitFailed, "Do not stop.*broker 2"},
		{kafkawire.APIKeyDescribeConfigs, "staging", "explain billing-daily", exitOK, "is the coordinator.*could not check min.insync.replicas.*DescribeConfigs"},
		{kafkawire.APIKeyDescribeConfigs, "staging", "ok-to-stop 2", exitFailed, "cannot tell.*answering DescribeConfigs"},
		{kafkawire.APIKeyDescribeConfigs, "staging", "brokers", exitOK, "(up.*){3}"},
		{kafkawire.APIKeyDescribeConfigs, "prod-eu", "explain billing-daily", exitOK, "could not check whether offset commits work"},
		{kafkawire.APIKeyDescribeConfigs, "old-single", "explain billing-daily", exitOK, "could not check min.insync.replicas.*DescribeConfigs"},
		{kafkawire.APIKeyDescribeGroups, "staging", "explain billing-daily", exitOK, "could not check whether the key exists.*DescribeGroups"},
		{kafkawire.APIKeyOffsetFetch, "staging", "explain billing-daily", exitFailed, "could not check any further.*OffsetFetch"},
		{kafkawire.APIKeyListGroups, "staging", "keys", exitFailed, "answering ListGroups"},
		{kafkawire.APIKeyListGroups, "staging", "is-whole", exitFailed, "cannot tell.*answering ListGroups"},
		{kafkawire.APIKeyListTransactions, "staging", "keys --type=transaction", exitFailed, "answering ListTransactions"},
		{kafkawire.APIKeyReadShareGroupStateSummary, "staging", "is-whole", exitFailed, "cannot tell.*partitions of __share_group_state.*answering ReadShareGroupStateSummary"},
		{kafkawire.APIKeyReadShareGroupStateSummary, "staging", "is-whole --ignore-topic=__share_group_state", exitOK, "is healthy"},
		{kafkawire.APIKeyReadShareGroupStateSummary, "crashed", "is-whole --ignore-topic=__share_group_state", exitFailed, "could not check broker 2"},
		{kafkawire.APIKeyDescribeACLs, "staging", "ok-to-stop 2", exitFailed, "cannot tell.*answering DescribeAcls"},
	} {
		t.Run(tc.api.String()+" "+tc.scene+" "+tc.command, func(t *testing.T) {
			simulate(t, func(t *testing.T, n network) {
				s := n.withBlockedAPI(tc.api).startStage(t, tc.scene)
				direct := s.run(t, splitArgs(tc.command)...)
				s.serve(t)

				for _, got := range []outcome{direct, s.runViaService(t, splitArgs(tc.command)...)} {
					require.Equal(t, tc.exit, got.code, got)
					require.Regexp(t, "(?s)"+tc.says, got.out+got.err)
					require.NotRegexp(t, "not reachable|brokers are running|requires SASL|probably down", got.out+got.err)
				}
			})
		})
	}
}

func TestHealthCommandDoesNotBlameAProxyForACrashedBroker(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		got := n.startStage(t, "crashed").run(t, "is-whole")

		require.Contains(t, got.out, "is refusing connections")
		require.NotContains(t, got.out, "proxy blocks")
	})
}
