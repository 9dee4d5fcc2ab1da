package console_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console"
)

func TestHeadlineOfALookupCountsEveryKindOfResult(t *testing.T) {
	const found = `"coordinator":{"nodeId":1},"explanation":`
	results := map[string]string{
		"fine":      found + `{"finding":"SERVING"}`,
		"troubled":  found + `{"finding":"COMMITS_FAIL"}`,
		"missing":   found + `{"finding":"SERVING","description":{}}`,
		"atRisk":    found + `{"finding":"SERVING","partition":{"warning":"It has one replica."}}`,
		"unchecked": found + `{"finding":"NOT_CHECKED"}`,
		"failed":    `"error":{},"explanation":{"finding":"NO_LEADER"}`,
		"late":      `"error":{},"explanation":{"finding":"NOT_CHECKED"}`,
	}
	for kinds, want := range map[string]string{
		"fine+fine":              "Both groups have a coordinator",
		"missing+missing":        "Neither group exists",
		"failed+failed":          "2 of 2 groups have no known coordinator",
		"failed+missing+missing": "1 of 3 groups has no known coordinator, and 2 do not exist",
		"missing+atRisk":         "1 of 2 groups does not exist, and 1 is at risk",
		"atRisk+atRisk":          "Both groups have a coordinator, but each is at risk",
		"troubled+atRisk+fine":   "All 3 groups have a coordinator, but 1 has a problem, and 1 is at risk",
		"atRisk+unchecked":       "Both groups have a coordinator, but 1 is at risk; coordsvc could not check 1 more",
		"unchecked+fine":         "Both groups have a coordinator, but coordsvc could not check 1",
		"unchecked+unchecked":    "Both groups have a coordinator, but coordsvc could not check them",
		"late+fine":              "coordsvc could not check 1 of 2 groups",
		"late+atRisk+missing+troubled+failed+fine": "1 of 6 groups has no known coordinator, 1 has a problem, 1 does not exist, and 1 is at risk; " +
			"coordsvc could not check 1 more",
	} {
		var keys, objects []string
		for i, kind := range strings.Split(kinds, "+") {
			keys = append(keys, fmt.Sprint(kind, i))
			objects = append(objects, fmt.Sprintf(`{"key":%q,%s}`, keys[i], results[kind]))
		}
		api := scriptedAPI{json: `{"brokers":[{"nodeId":1}],"results":[` + strings.Join(objects, ",") + `]}`}
		pages := console.New(api, console.Config{MaxKeys: 10, DefaultTimeout: time.Minute, Logger: slog.Default()})

		headline, _ := record(pages, "/console/lookup?keys="+strings.Join(keys, "&keys=")).headline()
		require.Equal(t, want, headline, kinds)
	}
}
