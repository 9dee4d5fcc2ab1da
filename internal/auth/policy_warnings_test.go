package auth

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

func TestPolicyWarnsAboutAsterisksThatAreNotWildcards(t *testing.T) {
	p, err := parsePolicy([]byte(`rules:
  - {callers: ["token:b*"], prefixes: ["b"]}
  - {callers: ["token:a", "token:*-service"], prefixes: ["orders-*", "*"]}`), nil)
	require.NoError(t, err)
	require.Equal(t, []string{
		`rule 2: the * in the prefix "orders-*" is not a wildcard; to allow all keys that begin with the text before it, write "orders-"`,
		`rule 2: the * in the prefix "*" is not a wildcard; to allow all keys that begin with the text before it, write ""`,
		`rule 2: the * inside the caller "token:*-service" is not a wildcard; only a trailing * matches any text`,
	}, p.warnings())
	require.Equal(t, []int{0}, p.authorize(Caller{Names: []string{"token:a"}}, "", coordsvcv1.KeyType_GROUP, []string{"orders-1", "orders-*1"}))
}
