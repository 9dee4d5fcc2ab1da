package browser

import (
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

func TestEveryScreenShowsWhatItCouldNotCheck(t *testing.T) {
	b := signedIn(t, "/console")
	b.do(chromedp.EmulateViewport(390, 800))
	for _, path := range []string{"lookup?", "lookup?keys=a&keys=b&", "explain?key=a&", "brokers?", "ok-to-stop?nodeIds=2&", "partitions?", "keys?partitions=1&"} {
		b.open("/console/" + path + "cluster=hidden")
		require.Contains(t, b.text(".unchecked summary"), "Could not check:", path)
	}
}

func TestLookupOfManyGroupsChecksTheirTopics(t *testing.T) {
	b := signedIn(t, "/console/lookup?cluster=prod-eu&"+url.Values{"keys": democluster.Names(20)}.Encode())
	require.NotContains(t, b.text(".answer"), "Could not check")

	b.open("/console/lookup?cluster=prod-eu&" + url.Values{"keys": democluster.Names(21)}.Encode())
	require.NotContains(t, b.text("body"), "whether the group")
}

func TestEveryCheckWarnsOfAnExceptionThatLooksLikeAMistake(t *testing.T) {
	b := signedIn(t, "/console")
	for _, path := range []string{"lookup?", "brokers?", "ok-to-stop?nodeIds=1&"} {
		b.open("/console/" + path + "cluster=staging&ignoreTopics=scrach&ignoreBrokers=2")
		require.Contains(t, b.text(".notices"), "The pattern scrach matches no topic", path)
		require.Contains(t, b.text(".notices"), "Broker 2 is running, but an exception excludes it from the check.", path)
	}
	b.open("/console/brokers?cluster=staging&ignoreTopics=scrach&ignoreBrokers=2")
	b.look("gap-exceptions")
}

func TestQuestionAboutARackNamesItsBrokers(t *testing.T) {
	b := signedIn(t, "/console/ok-to-stop?cluster=prod-us&racks=a")
	require.Contains(t, b.text(".effects"), "The 10 brokers are 1, 4, 7, 10, 13, 16, 19, 22, 25 and 28.")
	b.look("gap-rack")
}

func TestKeysListsTheRunningBrokersAndNamesTheOthers(t *testing.T) {
	b := signedIn(t, "/console/keys?cluster=outage&nodeIds=1,2")
	require.Regexp(t, `^At least [\d,]+ groups on brokers 1 and 2$`, b.text("h1"))
	require.Contains(t, b.text(".unchecked"), "groups of broker 2")
	b.look("gap-keys")

	for nodes, want := range map[string]string{"2": "Broker 2 is not running", "1,99": "No running broker has the id 99"} {
		b.open("/console/keys?cluster=outage&nodeIds=" + nodes)
		require.Contains(t, b.text("#mistake"), want, nodes)
	}
}
