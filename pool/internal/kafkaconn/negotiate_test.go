package kafkaconn

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestClientSoftwareNameAndVersionAreSanitizedForKafka(t *testing.T) {
	accepted := regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`) // the pattern that brokers accept (KIP-511)
	for in, want := range map[string]string{
		"1.2.3":                                "1.2.3",
		"v1":                                   "v1",
		"(devel)":                              "devel",
		"v0.0.0-20260101000000-abcdef01+dirty": "v0.0.0-20260101000000-abcdef01-dirty",
		"":                                     "unknown",
		"---":                                  "unknown",
		"é":                                    "unknown",
		"a b\x00c":                             "a-b-c",
		strings.Repeat("x", 99) + "-y":         strings.Repeat("x", 99),
		strings.Repeat("9", 1000):              strings.Repeat("9", 100),
	} {
		got := softwareField(in)
		require.Equal(t, want, got)
		require.Regexp(t, accepted, got)
	}
}
