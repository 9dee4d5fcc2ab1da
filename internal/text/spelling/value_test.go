package spelling

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSurroundingWhitespaceAndQuotesAreStrippedFromAValue(t *testing.T) {
	for text, want := range map[string]string{
		"": "", " a ": "a", `"a"`: "a", "' a '": "a", "\ufeffa\r\n": "a", `"a","b"`: `"a","b"`, `"a`: `"a`, `"`: `"`, `it's`: `it's`,
	} {
		require.Equal(t, want, Plain(text), text)
	}
}

func TestInputMatchesAnAllowedValueRegardlessOfCaseAndSeparators(t *testing.T) {
	allowed := []string{"SCRAM-SHA-256", "SCRAM-SHA-512"}
	for _, text := range []string{"SCRAM-SHA-512", "scram-sha-512", "Scram_SHA512", ` "scram sha 512" `} {
		require.Equal(t, "SCRAM-SHA-512", Choose(text, allowed), text)
	}
	require.Equal(t, "scram", Choose("scram", allowed))
}

func TestDurationParsingRejectsMalformedTextAndMissingUnits(t *testing.T) {
	for text, says := range map[string]string{
		"5": "has no unit", " 5 ": "write 5s for seconds", "": "is not a duration", "PT": "is not a duration", "5 apples": "is not a duration",
		"s": "is not a duration", "5s!": "is not a duration", "1,5s": "is not a duration", "999999999 days": "out of range",
	} {
		_, err := Duration(text)
		require.ErrorContains(t, err, says, text)
	}
	d, err := Duration("-1s")
	require.NoError(t, err)
	require.Equal(t, -time.Second, d)
}
