package auth

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestRemovingTheLastTokenRevokesItButADamagedFileDoesNot(t *testing.T) {
	const good = "ci:" + ciToken + "\n"
	for content, isRevoked := range map[string]bool{"": true, "\n": true, "# " + good: true, "ci:short": false, "ci": false, "\x00\x00": false} {
		path := testenv.File(t, "tokens", good)
		a := authenticatorOf(t, Config{TokenFile: path})
		isAcceptedWith := func(content string) bool {
			require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
			_, _ = a.tokens.Check()
			_, err := a.Authenticate(t.Context(), Credentials{})
			require.Error(t, err, "a caller without a token must stay out")
			_, err = a.Authenticate(t.Context(), Credentials{Authorization: []string{"Bearer " + ciToken}})
			return err == nil
		}

		require.Equal(t, !isRevoked, isAcceptedWith(content), "%q", content)
		require.True(t, isAcceptedWith(good), "after %q", content)
	}
}

func TestRemovingTheLastRuleRevokesItButADamagedPolicyDoesNot(t *testing.T) {
	const good = "hide-other-clusters: true\nrules: [{callers: ['token:ci'], prefixes: ['']}]"
	tokens := testenv.File(t, "tokens", "ci:"+ciToken)
	for content, isRevoked := range map[string]bool{"": true, "rules: []": true, "rules:\n  # - callers: [a]\n": true, "rules: [{": false, "rules: a": false} {
		path := testenv.File(t, "policy", good)
		a := authenticatorOf(t, Config{TokenFile: tokens, PolicyFile: path})
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		_, _ = a.policy.Check()

		denied := a.policy.Get().authorize(Caller{Names: []string{"token:ci"}}, "", group, []string{"orders"})
		require.Equal(t, isRevoked, len(denied) > 0, "%q", content)
		require.True(t, a.policy.Get().hideOtherClusters, "%q", content)
	}
}
