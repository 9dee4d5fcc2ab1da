package config

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// If a line is indented too far, YAML appends it to the unquoted value above. That line may be a secret, so coordsvc must
// hide it when it prints the settings. A list that the user has wrapped between two entries must still be printed in full.
func TestSecretOnAnOverindentedYAMLLineIsRedactedWithAWarning(t *testing.T) {
	const (
		kafka    = "kafka:\n  brokers: a:1\n"
		audience = kafka + "auth:\n  oidc:\n    issuer: https://a.example\n    audience:"
		hidden   = " " + Redacted
	)

	for name, c := range map[string]struct{ file, setting, want string }{
		"secret below text":             {kafka + "  client-id: a,\n    hunter2\n", "kafka.client-id", "a," + hidden},
		"secret below a list":           {audience + " a\n      hunter2\n", "auth.oidc.audience", "a" + hidden},
		"secret below a wrapped list":   {audience + " a,\n      b\n\n      hunter2\n", "auth.oidc.audience", "a,b" + hidden},
		"secret below a list item":      {audience + "\n    - a\n    - b\n      hunter2\n    - c\n", "auth.oidc.audience", "a,b" + hidden},
		"secret below a later item":     {audience + "\n    - a,\n      b\n    - c\n      hunter2\n", "auth.oidc.audience", "a,b,c" + hidden},
		"list wrapped after a comma":    {audience + " my app,\n      b\n", "auth.oidc.audience", "my app,b"},
		"list wrapped before a comma":   {audience + " a\n      , b\n", "auth.oidc.audience", "a,b"},
		"list with one item per line":   {audience + "\n    - my app\n    - b\n", "auth.oidc.audience", "my app,b"},
		"brokers wrapped without comma": {kafka + "    b:2\n", "kafka.brokers", "a:1,b:2"},
	} {
		t.Run(name, func(t *testing.T) {
			loaded, err := Load(Sources{File: writeFile(t, c.file)})
			require.NoError(t, err)

			entries := loaded.Entries()
			at := slices.IndexFunc(entries, func(e Entry) bool { return e.Path == c.setting })
			require.Equal(t, c.want, entries[at].Value)

			if strings.HasSuffix(c.want, hidden) {
				require.Len(t, loaded.Warnings, 1)
				require.Contains(t, loaded.Warnings[0], "the value continues on the next line")
			} else {
				require.Empty(t, loaded.Warnings)
			}
		})
	}
}

func TestBrokerListErrorDoesNotLeakASecretFromAnOverindentedYAMLLine(t *testing.T) {
	for _, brokers := range []string{" a:1\n    hunter2\n", "\n  - a:1\n    hunter2\n"} {
		_, err := Load(Sources{File: writeFile(t, "kafka:\n  brokers:"+brokers)})

		require.ErrorContains(t, err, "kafka.brokers")
		require.NotContains(t, err.Error(), "hunter2")
	}
}
