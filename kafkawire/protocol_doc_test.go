package kafkawire

import (
	"encoding/hex"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// documented is a block of docs/protocol.md: "```text BROKER API vVERSION SIDE", then
// lines of hex with a remark each.
var documented = regexp.MustCompile("(?ms)^```text (\\S+) (\\S+) v(\\d+) (request|response)\n(.*?)^```$")

// Every frame that docs/protocol.md shows was recorded, and decodes.
func TestProtocolDocumentIsTrue(t *testing.T) {
	text, err := os.ReadFile("../docs/protocol.md")
	require.NoError(t, err)
	recorded := recordedExchanges(t)
	blocks := documented.FindAllStringSubmatch(string(text), -1)
	require.NotEmpty(t, blocks)
	require.Len(t, blocks, strings.Count(string(text), "```text "), "every block must be read")
	for _, b := range blocks {
		if x := recordedAs(t, recorded, b); b[4] == "response" {
			decodeRecorded(t, x, strings.Join(b[1:4], " "))
		} else {
			checkRecordedRequest(t, x, &FindCoordinatorRequest{KeyType: x.KeyType, Keys: x.Keys})
		}
	}
}

// recordedAs finds the exchange that a block shows.
func recordedAs(t *testing.T, recorded []exchange, block []string) exchange {
	t.Helper()
	var pattern strings.Builder
	for line := range strings.Lines(block[5]) {
		digits, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		_, err := hex.DecodeString(digits)
		require.NoError(t, err, "%s: %q", block[0], line)
		pattern.WriteString(digits)
	}
	frame := regexp.MustCompile("^" + pattern.String() + "$")
	for _, x := range recorded {
		bytes := x.Request
		if block[4] == "response" {
			bytes = x.Response
		}
		if x.Broker == "Apache Kafka "+block[1] && x.API == block[2] && strconv.Itoa(int(x.Version)) == block[3] && frame.MatchString(hex.EncodeToString(bytes)) {
			return x
		}
	}
	require.Fail(t, "this was not recorded", block[0])
	return exchange{}
}

func decodeRecorded(t *testing.T, x exchange, name string) {
	t.Helper()
	v := x.answered()
	_, body, err := DecodeResponseHeader(x.Response[sizeLength:], x.key(), v)
	require.NoError(t, err, name)
	require.NoError(t, new(FindCoordinatorResponse).Decode(body, v), name)
}
