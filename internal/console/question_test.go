package console_test

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/console/consoletest"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

func TestConsoleAndRESTAcceptTheSameBrackets(t *testing.T) {
	c := startAsOnCall(t)
	for query, want := range map[string]int{
		"keys[]=a": http.StatusOK, "keys[0]=a&keys[1]=b": http.StatusOK, "keys=a&keys[7]=b": http.StatusOK,
		"keys=a&keys[0][0]=b": http.StatusBadRequest, "key[]=a": http.StatusBadRequest, "keys[]=": http.StatusBadRequest,
		"keys[x]=a": http.StatusBadRequest, "keys=a&keyType[]=GROUP": http.StatusBadRequest, "keys=a&timeout[0]=5s": http.StatusBadRequest,
	} {
		assert.Equal(t, want, c.get("/v1/coordinators?cluster=staging&"+query).status, query)
		assert.Equal(t, want, c.get("lookup?cluster=staging&"+query).status, query)
	}
	c.get("explain?cluster=staging&key[]=a").requireText(t, http.StatusBadRequest, "key is not a list")
	c.get("ok-to-stop?cluster=prod-us&node_ids[0]=1&nodeIds[]=4").requireText(t, http.StatusOK, "to stop brokers 1 and 4")
}

func TestFormKeepsItsOtherFieldsAfterAMistake(t *testing.T) {
	c := startAsOnCall(t)
	for _, mistake := range []string{"partitions=4-9", "timeout=soon", "color=red", "states[0][0]=x", "page=0", "pageSize=x"} {
		page := c.get("keys?cluster=staging&key_type=transaction&contains=bill&states=Ongoing&node_ids=2&" + mistake)
		require.Equal(t, http.StatusBadRequest, page.status, mistake)
		require.Equal(t, []string{"TRANSACTION", "2"}, page.findAll(`value="(\w+)" checked`), mistake)
		require.Equal(t, []string{"bill", "Ongoing"}, page.findAll(`name="(?:contains|states)" value="([^"]*)"`), mistake)
	}
	for _, screen := range []string{"lookup", "ok-to-stop"} {
		page := c.post(screen+"?cluster=staging", url.Values{"ignoreTopics": {"a, b"}, "ignoreBrokers": {"x"}, "ignoreQuorum": {"true"}})
		require.Equal(t, http.StatusBadRequest, page.status, screen)
		require.Equal(t, []string{"a, b", "x"}, page.findAll(`name="ignore(?:Topics|Brokers)" value="([^"]*)"`), screen)
		require.Contains(t, page.html, `name="ignoreQuorum" value="true" checked`, screen)
	}
}

func TestEveryPageShowsExceptionsAndPassesThemOn(t *testing.T) {
	c := startAsOnCall(t)
	for _, path := range []string{"lookup?", "lookup?keys=a&", "explain?key=a&", "brokers?", "ok-to-stop?nodeIds=2&", "keys?", "partitions?"} {
		page := c.get(path + "cluster=staging&ignoreTopics=a,b")
		page.requireText(t, http.StatusOK, "Ignoring topics a and b")

		for _, link := range page.findAll(`href="((?:lookup|explain|brokers|ok-to-stop|keys|partitions)[^"]*)"`) {
			require.Contains(t, link, "cluster=staging&ignoreTopics=a&ignoreTopics=b", path)
		}
		require.Contains(t, c.press(page, "Check again", nil).text(), "Ignoring topics a and b", path)
		require.NotContains(t, c.press(page, "Remove: Ignoring topics a and b", nil).text(), "Ignoring", path)
		require.NotContains(t, c.press(page, "prod-eu", nil).text(), "Ignoring", "an exception must not reach another cluster")
	}
}

func TestExceptionsStayInTheirCluster(t *testing.T) {
	c := startAsOnCall(t)
	noClusterYet := c.get("brokers?ignoreBrokers=3")
	c.press(noClusterYet, "staging", nil).requireText(t, http.StatusOK, "Cluster staging", "Ignoring broker 3")

	longList := c.post("lookup?cluster=staging&ignoreBrokers=3", url.Values{"keys": {strings.Join(democluster.Names(500), "\n")}})
	longException := c.post("ok-to-stop?cluster=staging", url.Values{"nodeIds": {"2"}, "ignoreTopics": {manyTopics()}})
	for page, want := range map[*reply]string{&longList: "500 of 500", &longException: "to stop broker 2"} {
		require.Contains(t, page.text(), "Ignoring")
		switched := c.press(*page, "prod-us", nil)
		switched.requireText(t, http.StatusOK, "Cluster prod-us", want)
		require.NotContains(t, switched.text(), "Ignoring")
	}
}

// manyTopics returns a list of topics that is too long for a link.
func manyTopics() string {
	var topics []string
	for n := range 50 {
		topics = append(topics, strings.Repeat("t", 100+n))
	}
	return strings.Join(topics, ",")
}

func TestPageSaysThatItDoesNotUseAFixedField(t *testing.T) {
	c := startAsOnCall(t)
	c.get("ok-to-stop?cluster=hidden&nodeIds=2&strict=false").requireText(t, http.StatusOK, "UNKNOWN", "strict=false (not used on this page)")
	c.get("lookup?cluster=staging&keys=a&explain=false").requireText(t, http.StatusOK, "a does not exist", "explain=false (not used on this page)")
}

func TestSubmittedFormSurvivesASignIn(t *testing.T) {
	c := startAsOnCall(t).anonymous()
	signInForm := func(page reply, token string) url.Values {
		return url.Values{"token": {token}, "next": page.findAll(`name="next" value="([^"]*)`), "pending": page.findAll(`name="pending" value="([^"]*)`)}
	}

	page := c.post("ok-to-stop?cluster=staging&racks=a", url.Values{"nodeIds": {"3"}})
	page = c.post("sign-in", signInForm(page, "wrong"))
	form := signInForm(page, consoletest.OnCall)
	accepted := c.post("sign-in", form)
	require.Equal(t, http.StatusTemporaryRedirect, accepted.status)
	repeated := c.withCookies(accepted).post(accepted.header.Get("Location"), form)
	require.Equal(t, "ok-to-stop?cluster=staging&nodeIds=3&racks=a", repeated.header.Get("Location"))

	large := c.post("lookup?cluster=staging", url.Values{"keys": {strings.Repeat("k", 100<<10)}})
	large.requireText(t, http.StatusUnauthorized, "too large to keep")
	require.NotContains(t, large.html, "kkk")
}

func TestLongListIsNeverCached(t *testing.T) {
	c := startAsOnCall(t)
	page := c.post("lookup?cluster=prod-eu", url.Values{"keys": {strings.Join(democluster.Names(500), "\n")}})
	page.requireText(t, http.StatusOK, "too long to fit in a URL")
	require.Equal(t, "no-store", page.header.Get("Cache-Control"))
	c.get(page.findAll(`data-address="([^"]*)"`)[0]).requireText(t, http.StatusOK, "This link doesn't contain the question")
}

func TestAdviceOnPagesNamesNoFlags(t *testing.T) {
	command := regexp.MustCompile(`(?s)<pre.*?</pre>`)
	scenes := []string{
		"scratch", "retired", "controllers", "resized", "no-quorum", "hidden", "hidden-topic", "hidden-quorum", "hidden-minimum",
		"one-replica", "refused-quorum", "no-quorum-api", "demo-outage", "old-single",
	}
	for _, scene := range testenv.Sample(scenes, 3) {
		start := func(t testing.TB, changes ...func(*server.Config)) *consoletest.Site {
			return consoletest.StartScenes(t, map[string]democluster.Layout{scene: democluster.Scene(scene)}, changes...)
		}
		simulate(t, start, func(t *testing.T, c client) {
			for _, path := range []string{"lookup?", "brokers?", "partitions?", "ok-to-stop?nodeIds=1&", "ok-to-stop?nodeIds=2&", "ok-to-stop?racks=a&"} {
				for _, exceptions := range []string{"", "ignoreBrokers=3&ignoreQuorum=true&ignorePartitionCount=true&ignoreTopics=orders"} {
					page := c.get(path + exceptions)
					page.html = command.ReplaceAllString(page.html, "")
					assert.Empty(t, regexp.MustCompile(`.{0,80}(--[a-z]|\bflags?\b).{0,40}`).FindString(page.text()), scene+" "+path+exceptions)
				}
			}
		})
	}
}

func TestStartPageWithLongExceptionsChecksAgain(t *testing.T) {
	simulate(t, consoletest.Start, func(t *testing.T, c client) {
		page := c.post("lookup?cluster=staging", url.Values{"ignoreTopics": {manyTopics()}})
		page.requireText(t, http.StatusOK, "Ignoring 50 topics", "too long to fit in a URL")

		c.press(page, "Check again", nil).requireText(t, http.StatusOK, "is healthy", "Ignoring 50 topics")
	})
}

func TestHugeOptionIsNotRepeatedInThePage(t *testing.T) {
	c := startAsOnCall(t)
	huge := strings.Repeat("1,", 100_000)
	for _, name := range []string{"ignoreBrokers", "hosts", "color"} {
		page := c.post("lookup?cluster=staging", url.Values{name: {huge}})
		require.Equal(t, http.StatusBadRequest, page.status, name)
		require.Less(t, len(page.html), 2*len(huge), name)
	}
}

func TestLongerTimeoutIsOfferedOnlyIfItCanHelp(t *testing.T) {
	const offer = "Check with a timeout of"
	simulate(t, consoletest.Start, func(t *testing.T, c client) {
		noLeader := c.get("partitions?cluster=outage&timeout=5s").text()
		require.Contains(t, noLeader, "Could not check")
		require.NotContains(t, noLeader, offer)
	})

	c := startAsOnCall(t)
	c.site.Slow.Lock()
	defer c.site.Slow.Unlock()
	require.Contains(t, c.get("lookup?cluster=staging&keys=orders&timeout=50ms").text(), offer)
}

func TestPageSaysThatItLimitsATimeout(t *testing.T) {
	c := startAsOnCall(t)
	c.get("keys?cluster=staging&timeout=1h").requireText(t, http.StatusOK, "Waiting up to 1h (the service limits it to ")
	c.get("keys?cluster=staging&timeout=20s").requireText(t, http.StatusOK, "Waiting up to 20s Remove")
}

func TestCheckAgainKeepsKeysThatATextAreaCannotHold(t *testing.T) {
	c := startAsOnCall(t)
	for _, path := range []string{"explain?key=a%0Ab", "explain?key=", "explain?key=+", "lookup?keys=a%0D%0Ab&keys=&keys=c"} {
		page := c.get(path + "&cluster=staging")
		const asked = `"key":"(.*?)"`
		require.Equal(t, page.findAll(asked), c.press(page, "Check again", nil).findAll(asked), path)

		edited := c.press(page, "Check again", url.Values{"keys": {"orders"}, "key": nil})
		require.Equal(t, []string{"orders"}, edited.findAll(asked), path)
	}
}

func TestInvalidKeyIsReportedBesideAnInvalidOption(t *testing.T) {
	page := startAsOnCall(t).get("lookup?cluster=staging&keyType=SHARE&keys=orders&timeout=-1s")
	page.requireText(t, http.StatusBadRequest, "1 key is not valid", `"orders" is not valid.`)
	require.Equal(t, []string{"keys"}, page.findAll(`data-field="(.*?)"`))
}

func TestMistakeInAnOptionDoesNotBeginWithTheNameOfAnAPIField(t *testing.T) {
	c := startAsOnCall(t)
	for path, text := range map[string]string{
		"ok-to-stop?racks=zz":      `No running broker is in the rack "zz".`,
		"brokers?ignoreTopics=a/b": `"a/b" is not a topic name or a pattern`,
		"partitions?nodeIds=99":    "coordsvc can't find broker 99",
	} {
		c.get(path+"&cluster=staging").requireText(t, http.StatusBadRequest, "The request is not valid "+text)
	}
}

func TestSuggestedExceptionThatTheUserHasTypedIsAddedOnce(t *testing.T) {
	simulate(t, consoletest.Start, func(t *testing.T, c client) {
		page := c.press(c.get("lookup?cluster=retired"), "Check again, ignoring broker 4", url.Values{"ignoreBrokers": {"4"}})
		require.Equal(t, []string{"4"}, c.formOf(page).fields["ignoreBrokers"])
	})
}
