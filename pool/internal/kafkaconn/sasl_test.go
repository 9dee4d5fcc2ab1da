package kafkaconn

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// SCRAM requires the broker to append its own random characters to the client's nonce, so that a login can't be replayed.
func TestScramServerNonceMustExtendTheClientNonce(t *testing.T) {
	s := &scramConversation{nonce: "abc"}
	require.ErrorContains(t, s.checkServerFirst("r=abc,s=QQ==,i=4096"), "does not extend coordsvc's nonce")
	require.NoError(t, s.checkServerFirst("r=abcd,s=QQ==,i=4096"))
}

func TestSCRAMKeysAreCachedBetweenLogins(t *testing.T) {
	var s scramClients
	s.begin(MechanismScramSHA256, "a", "b")
	one := s.client
	s.begin(MechanismScramSHA256, "a", "b")
	require.Same(t, one, s.client)
	s.begin(MechanismScramSHA256, "a", "c")
	require.NotSame(t, one, s.client, "a new password needs new keys")
	two := s.client
	for range maxConversations {
		s.begin(MechanismScramSHA256, "a", "c")
	}
	require.NotSame(t, two, s.client)
}

func TestBrokerSASLMessagesAreRedactedAndTruncated(t *testing.T) {
	s := &saslExchange{secret: "hunter2"}
	require.Equal(t, `: it says "no [secret] here"`, s.quoteMessage("no hunter2 here"))
	require.Less(t, len(s.quoteMessage(strings.Repeat("x", 1000))), 350)
	require.Empty(t, s.quoteMessage(""))
	require.Equal(t, `PLAIN, "[secret]"`, s.offered([]string{"PLAIN", "hunter2"}))
}
