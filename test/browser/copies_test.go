package browser

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// varying matches the parts of a response that differ from call to call, and the hint that only REST has.
var varying = regexp.MustCompile(`"answeredBy":"[^"]*"|from kafka-\d|,"hint":".*"`)

func TestCopiedCommandsGiveTheSameAnswerAsThePage(t *testing.T) {
	program := buildProgram(t)
	b := signedIn(t, "/console")
	for _, c := range []struct {
		path, page, output string
		exitCode           int
	}{
		{"lookup?cluster=staging&keys=billing-daily", "Broker 2 is the coordinator", "Broker 2 is the coordinator", 0},
		{"lookup?cluster=staging&keys=billing-daily&keys=ordres", "1 of 2 groups does not exist", `"ordres" does not exist`, 1},
		{"lookup?cluster=prod-eu&keys=billing-daily", "billing-daily cannot commit", "commits are failing", 1},
		{"lookup?cluster=outage&keys=billing-daily&timeout=20s", "has no coordinator", "has no coordinator", 1},
		{"lookup?cluster=healing&keys=carts-1", "needs attention", "is rebalancing", 1},
		{"lookup?cluster=empty&keys=a", "has no coordinator yet", "Kafka has not created", 1},
		{"lookup?cluster=staging&keys=a+b", `"a b" looks like a list`, `"a b" looks like a list`, 1},
		{"lookup?cluster=staging&keyType=TRANSACTION&keys=-x", "-x does not exist", `"-x" does not exist`, 1},
		{"explain?cluster=staging&key=billing-daily", "Broker 2 is the coordinator", "Broker 2 is the coordinator", 0},
		{"explain?cluster=staging&key=ordres", "ordres does not exist", `"ordres" does not exist`, 1},
		{"explain?cluster=staging&keyType=SHARE&key=g:nT3i4OXyR0mr0my1RZx9pQ:0", "is the coordinator", "is the coordinator", 0},
		{"lookup?cluster=staging&timeout=20s", "is healthy", "is healthy", 0},
		{"lookup?cluster=outage", "broker 2 is down", "broker 2 is down", 1},
		{"lookup?cluster=retired&ignoreBrokers=4&ignoreTopics=scratch-*", "ignored broker 4", "ignored broker 4", 0},
		{"brokers?cluster=staging&timeout=20s", "All 3 brokers are up", "kafka-3", 0},
		{"brokers?cluster=prod-eu&ignoreTopics=orders,x&ignoreQuorum=true", "52 groups cannot commit", "__consumer_offsets-43", 1},
		{"brokers?cluster=outage", "2 of 3 brokers are up", "Broker 2 is down", 1},
		{"ok-to-stop?cluster=staging&nodeIds=2&timeout=20s", "SAFE to stop broker 2", "It is safe to stop broker 2", 0},
		{"ok-to-stop?cluster=staging&racks=a&nodeIds=3", "NOT SAFE to stop brokers 1 and 3", "It is not safe to stop brokers 1 and 3", 1},
		{"ok-to-stop?cluster=hidden&nodeIds=2&strict=false", "UNKNOWN", "cannot tell", 1},
	} {
		b.open("/console/" + c.path)
		b.await(complete)
		assert.Contains(t, b.text(".answer"), c.page, c.path)

		exitCode, output := runInShell(t.Context(), program, b.copied(asCommand))
		assert.Contains(t, output, c.output, c.path)
		assert.Equal(t, c.exitCode, exitCode, "%s\n%s", b.copied(asCommand), output)

		_, output = runInShell(t.Context(), program, b.copied(asCurl))
		withoutVarying := func(text string) string { return varying.ReplaceAllString(text, "") }
		assert.Equal(t, withoutVarying(b.copied(asJSON)), withoutVarying(strings.TrimSpace(output)), b.copied(asCurl))
	}
}

func TestCopiedCommandsWaitAsLongAsThePage(t *testing.T) {
	b := signedIn(t, "/console")
	for _, path := range []string{"lookup?", "lookup?keys=a&", "explain?key=a&", "brokers?", "ok-to-stop?nodeIds=1&"} {
		b.open("/console/" + path + "cluster=staging&timeout=20s")
		require.Contains(t, b.copied(asCommand), "--timeout 20s")
		require.Contains(t, b.copied(asCurl), "20s")

		b.open("/console/" + path + "cluster=staging")
		require.NotContains(t, b.copied(asCommand)+b.copied(asCurl), "timeout")
	}
}
