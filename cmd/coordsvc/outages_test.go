package main

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/grpc-ecosystem/grpc-gateway/v2/utilities"
	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// An outage is a test case: an unusual cluster state, and the expected results of commands in that state. Most of these
// states can't be diagnosed from Kafka's Metadata response alone.
type outage struct {
	state, scene string
	answers      []outageAnswer
}

// An outageAnswer is the expected result of one command. It holds no message text, so rewording a message doesn't affect it.
type outageAnswer struct {
	command  string
	decision string // a regular expression for the short form of the response (see sceneRow.decision)
	exit     int
}

// The keys in these "explain" commands all hash to partition 43 of their internal topics. In each topic, broker 2 leads
// that partition.
const (
	explainGroup       = "explain billing-daily"
	explainTransaction = "explain --type=transaction billing-daily"
	explainShare       = "explain --type=share orders:AAAAAAAAAAAAAAAAAAAAAQ:31"
)

const firewallDropsConnections = "a firewall has forgotten the connections"

var outages = []outage{
	{"a leader could not load a partition", "damaged", []outageAnswer{
		{explainGroup, "NOT_SERVING", exitFailed},
		{explainTransaction, "NOT_SERVING", exitFailed},
		{explainShare, "NOT_SERVING", exitFailed},
		{"keys --timeout=2s", "18 keys, incomplete=true", exitFailed},
		{"keys --timeout=2s --type=transaction", "18 keys, incomplete=true", exitFailed},
		{"partitions --timeout=2s --type=group", "49 HEALTHY 1 NOT_SERVED", exitFailed},
		{"partitions --timeout=2s --type=transaction", "49 HEALTHY 1 NOT_SERVED", exitFailed},
		{"partitions --timeout=2s --type=share", "49 HEALTHY 1 NOT_SERVED", exitFailed},
		{"is-whole --timeout=2s", "whole=false waitingHelps=false NOT_SERVED", exitFailed},
		{"ok-to-stop --timeout=2s 3", "WAIT NOT_SERVED", exitFailed},
	}},
	{"partitions were added to an internal topic", "resized", []outageAnswer{
		{"explain orders", "PARTITIONS_CHANGED", exitFailed},
		{"explain --type=transaction orders", "PARTITIONS_CHANGED", exitFailed},
		{"explain --type=share orders:AAAAAAAAAAAAAAAAAAAAAQ:0", "PARTITIONS_CHANGED", exitFailed},
		{"ok-to-stop 2", "NOT_SAFE PARTITIONS_CHANGED", exitFailed},
		{"ok-to-stop 2 --ignore-partition-count", "SAFE", exitOK},
	}},
	{"a log directory has failed", "failed-disks", []outageAnswer{
		{explainGroup, "NO_LEADER", exitFailed},
		{explainTransaction, "NO_LEADER", exitFailed},
		{explainShare, "NO_LEADER", exitFailed},
		{"brokers", "DISK_FAILED", exitFailed},
		{"partitions", "147 HEALTHY 3 NO_LEADER", exitFailed},
		{"is-whole", "whole=false waitingHelps=false DISK_FAILED ALREADY_FAILING", exitFailed},
	}},
	{"the quorum is lost", "frozen", []outageAnswer{
		{explainGroup, "COMMITS_FAIL", exitFailed},
		{explainTransaction, "COMMITS_FAIL", exitFailed},
		{explainShare, "COMMITS_FAIL", exitFailed},
		{"partitions", "51 COMMITS_FAIL 99 LEADER_SILENT", exitFailed},
	}},
	{"the bootstrap broker is cut off", "cut-off", []outageAnswer{
		{"ok-to-stop 2 --strict", "NOT_SAFE WRITES_FAIL( BROKER_CUT_OFF)?", exitFailed}, // BROKER_CUT_OFF appears only if coordsvc asks the cut-off broker
		{"is-whole", "whole=false waitingHelps=true BROKER_(CUT_OFF|DOWN) REPLICAS_LAGGING", exitFailed},
	}},
	{"a broker has not heard of a topic", "unheard-topic", []outageAnswer{
		{"ok-to-stop 1", "NOT_SAFE TOPICS_OFFLINE", exitFailed},
	}},
	{"a migration has lost its quorum", "migration-frozen", []outageAnswer{
		{"ok-to-stop 2", "UNKNOWN QUORUM_SILENT", exitFailed},
		{"is-whole", "whole=false waitingHelps=true QUORUM_SILENT", exitFailed},
		{"partitions", "150 NOT_CHECKED", exitOK},
	}},
	{"a broker lacks the listener", "no-listener", []outageAnswer{
		{"ok-to-stop 4", "NOT_SAFE WRITES_FAIL", exitFailed},
	}},
	{"the next leader is missing the listener", "no-listener", []outageAnswer{
		{"ok-to-stop 2", "NOT_SAFE TOPICS_OFFLINE", exitFailed},
	}},
	{"a rack may have a second voter", "racks", []outageAnswer{
		{"ok-to-stop --rack=a", "WAIT RACK_MAY_HAVE_VOTER", exitFailed},
		{"ok-to-stop --rack=a 9", "SAFE", exitOK},
	}},
	{"the other broker is starting", "starting", []outageAnswer{
		{"ok-to-stop 2", "INVALID_ARGUMENT NO_BROKER_REMAINS", exitUsage},
	}},
	{"a controller has no vote", "observer", []outageAnswer{
		{"is-whole 8", "whole=false waitingHelps=true NODE_NOT_IDENTIFIED", exitFailed},
	}},
	{"a voter has a new disk", "new-disk", []outageAnswer{
		{"is-whole", "whole=false waitingHelps=false VOTERS_LAGGING", exitFailed},
		{"ok-to-stop 8", "NOT_SAFE NO_MAJORITY", exitFailed},
	}},
	{firewallDropsConnections, "staging", []outageAnswer{
		{explainGroup, "SERVING", exitOK},
		{explainTransaction, "SERVING", exitOK},
		{explainShare, "SERVING", exitOK},
		{"keys", "20 keys, incomplete=false", exitOK},
		{"ok-to-stop 2", "SAFE", exitOK},
	}},
}

func TestEveryUserInterfaceDiagnosesEachOutageCorrectly(t *testing.T) {
	t.Parallel()
	for _, o := range outages {
		t.Run(o.state, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T, n network) {
				s := n.startOutage(t, o.scene)
				if o.state == firewallDropsConnections {
					require.Equal(t, exitOK, s.runViaService(t, "is-whole").code) // this call opens the connections that the firewall will drop
					s.forgets = true
				}
				for _, answer := range o.answers {
					t.Log(answer.command)
					s.check(t, answer)
				}
				require.Equal(t, s.forgets, s.firewall.Dropped.Load(), "whether the firewall dropped a request")
			})
		})
	}
}

// An outageStage is a test cluster and service, plus a gRPC client and a firewall in front of the brokers.
type outageStage struct {
	stage

	grpc     *grpc.ClientConn
	cutOff   bool
	forgets  bool // if true, the firewall drops the idle connections before each call
	firewall kafkatest.Firewall
}

// startOutage starts a simulated cluster with the named [democluster.Scene] layout, and runs "coordsvc serve" against it.
// The only bootstrap broker is broker 1, or broker 2 if broker 1 has crashed.
func (n network) startOutage(t *testing.T, scene string) *outageStage {
	s := &outageStage{stage: stage{network: n}, cutOff: scene == "cut-off"}
	layout := democluster.Scene(scene)
	layout.Listen = func(int32) (net.Listener, error) {
		return forgetfulListener{n.listen(t), &s.firewall}, nil
	}

	cluster, err := democluster.Start(layout)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	s.brokers = "--kafka-brokers=" + cluster.Addrs()[0]
	if slices.Contains(layout.Crashed, 1) {
		s.brokers = "--kafka-brokers=" + cluster.Addrs()[1]
	}

	b := n.start(t, "serve", s.brokers, "--grpc-address=127.0.0.1:0", "--http-address=127.0.0.1:0", "--admin-address=127.0.0.1:0", "--shutdown-drain-delay=0s")
	t.Cleanup(func() { require.Equal(t, exitOK, b.end(t), b.err.String()) })
	s.url = "http://" + b.waitFor(t, `protocol=REST address=(\S+)`)[1]

	target := "passthrough:///" + b.waitFor(t, `protocol=gRPC address=(\S+)`)[1]
	dial := func(ctx context.Context, address string) (net.Conn, error) { return n.Dial(ctx, "tcp", address) }
	s.grpc, err = grpc.NewClient(target, grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { s.grpc.Close() })
	return s
}

// forgetIdle makes the firewall silently drop the idle connections. The pool should notice this when it checks a
// connection before reuse. The pool skips that check if the connection has just received a response, so forgetIdle first
// waits a second.
func (s *outageStage) forgetIdle() {
	idleSince := time.Now()
	time.Sleep(time.Second)
	s.firewall.ForgetIdle(idleSince)
}

type forgetfulListener struct {
	net.Listener

	firewall *kafkatest.Firewall
}

func (l forgetfulListener) Accept() (net.Conn, error) { return l.firewall.Pass(l.Listener.Accept()) }

// rpcs maps each command to its gRPC method and to a template for its request. The test adds the command's arguments to a
// copy of the template.
var rpcs = map[string]struct {
	method  string
	request proto.Message
}{
	"explain":    {coordsvcv1.CoordinatorService_FindCoordinators_FullMethodName, &coordsvcv1.FindCoordinatorsRequest{Explain: true}},
	"keys":       {coordsvcv1.CoordinatorService_ListKeys_FullMethodName, new(coordsvcv1.ListKeysRequest)},
	"partitions": {coordsvcv1.CoordinatorService_ListPartitions_FullMethodName, new(coordsvcv1.ListPartitionsRequest)},
	"brokers":    {coordsvcv1.CoordinatorService_ListBrokers_FullMethodName, new(coordsvcv1.ListBrokersRequest)},
	"ok-to-stop": {coordsvcv1.CoordinatorService_OkToStop_FullMethodName, new(coordsvcv1.OkToStopRequest)},
	"is-whole":   {coordsvcv1.CoordinatorService_IsWhole_FullMethodName, new(coordsvcv1.IsWholeRequest)},
}

func (s *outageStage) check(t *testing.T, answer outageAnswer) {
	words := splitArgs(answer.command)
	want := "^" + answer.decision + "$"
	q := questions[words[0]]
	query := q.query(words[1:])
	if keyType := query.Get("keyType"); keyType != "" {
		query.Set("keyType", strings.ToUpper(keyType))
	}
	rpc := rpcs[words[0]]
	request := proto.Clone(rpc.request)
	require.NoError(t, runtime.PopulateQueryParameters(request, query, utilities.NewDoubleArray(nil)))

	asks := map[string]func(proto.Message) string{
		"gRPC": func(resp proto.Message) string {
			return reasonOf(s.grpc.Invoke(t.Context(), rpc.method, request, resp))
		},
		"REST": func(resp proto.Message) string { return s.callREST(t, q.route+query.Encode(), resp) },
	}
	var texts []string // what the console must show, derived from the last response
	for _, protocol := range slices.Sorted(maps.Keys(asks)) {
		if s.forgets {
			s.forgetIdle()
		}
		resp := q.response()
		decision := asks[protocol](resp)
		texts = []string{consoleWords[decision]}
		if decision == "" {
			decision = decisionOf(q, resp)
			texts = consoleTexts(q, resp)
		}
		require.Regexp(t, want, decision, protocol)
	}
	if s.forgets {
		s.forgetIdle()
	}
	if words[0] == "partitions" { // the console page always shows all key types
		query.Del("keyType")
	}
	if s.cutOff { // check only the decision, because the other texts depend on whether the cut-off broker was asked
		texts = map[string][]string{"ok-to-stop": texts[:1], "is-whole": {" is not healthy, because broker 1 is "}}[words[0]]
	}

	page := s.page(t, q.screen+query.Encode())
	require.NotEmpty(t, texts[0], "consoleWords lacks the decision")
	require.Contains(t, page, texts[0], "the console")
	requireTextsOnPage(t, page, texts)
	if answer.decision == "SAFE" {
		require.NotContains(t, page, consoleWords["NOT_SAFE"], "the console")
	}

	terminal := s.run(t, append(words, "-o", "json")...)
	require.Equal(t, answer.exit, terminal.code, "the terminal: %v", terminal)
	if terminal.out != "" {
		require.Regexp(t, want, decisionOf(q, unmarshal(t, terminal.out, q.response())), "the terminal")
	}
}

// consoleWords holds the text that the console shows for each verdict, finding, partition health value and
// error reason in this test.
var consoleWords = map[string]string{
	"SAFE":               "SAFE to stop",
	"NOT_SAFE":           "NOT SAFE to stop",
	"WAIT":               "WAIT before you stop",
	"UNKNOWN":            "UNKNOWN whether",
	"SERVING":            " is the coordinator for ",
	"NOT_SERVING":        " is not served",
	"PARTITIONS_CHANGED": "Kafka returns an unexpected coordinator",
	"NO_LEADER":          " no coordinator",
	"COMMITS_FAIL":       " cannot commit",
	"NOT_SERVED":         " are not served",
	"LEADER_SILENT":      " have a coordinator that does not respond",
	"NOT_CHECKED":        " may be unable to commit",

	"INVALID_ARGUMENT NO_BROKER_REMAINS": "No broker would remain",
}

// consoleTexts returns the texts that the console must show for a response. The first text states the main result, such as
// "SAFE to stop" for the verdict SAFE.
func consoleTexts(q question, resp proto.Message) (texts []string) {
	switch resp := resp.(type) {
	case *coordsvcv1.OkToStopResponse:
		texts = []string{consoleWords[resp.GetVerdict().String()]}
		headline := resp.GetSummary().GetHeadline()
		if resp.GetVerdict() == coordsvcv1.OkToStopResponse_UNKNOWN && strings.HasPrefix(headline, "Do not stop") {
			texts = []string{"Do not stop"}
		}
	case *coordsvcv1.IsWholeResponse:
		texts = []string{strings.TrimSuffix(resp.GetSummary().GetHeadline(), ".")}
	case *coordsvcv1.FindCoordinatorsResponse:
		e := resp.GetResults()[0].GetExplanation()
		texts = []string{consoleWords[e.GetFinding()], e.GetAdvice()}
		if d := e.GetDescription(); e.GetFinding() == "SERVING" && d != nil && !d.GetExists() {
			texts = []string{" does not exist"}
		}
	case *coordsvcv1.ListKeysResponse:
		texts = []string{fmt.Sprintf(" %d ", resp.GetTotalSize())}
		for _, gap := range resp.GetGaps() {
			texts = append(texts, gap.GetCause())
		}
	case *coordsvcv1.ListPartitionsResponse:
		for _, p := range resp.GetPartitions() {
			if words := consoleWords[p.GetHealth()]; p.GetHealth() != "HEALTHY" && !slices.Contains(texts, words) {
				texts = append(texts, words, p.GetAdvice())
			}
		}
	}

	_, reasons := q.summarizeResponse(resp)
	return append(texts, reasons...)
}

// decisionOf shortens a response to a string that tests can compare, such as "NOT_SAFE WRITES_FAIL". It appends ", serving
// not seen" if a ListPartitions response has a gap of kind SERVING. Such a gap means that coordsvc couldn't check whether
// some leaders serve their partitions.
func decisionOf(q question, resp proto.Message) string {
	decision, _ := q.summarizeResponse(resp)
	list, _ := resp.(*coordsvcv1.ListPartitionsResponse)
	if slices.ContainsFunc(list.GetGaps(), func(gap *coordsvcv1.Gap) bool { return gap.GetKind() == "SERVING" }) {
		decision += ", serving not seen"
	}
	return decision
}

// reasonOf returns the reason and cause of a gRPC error, in the same format as stage.callREST. It returns "" if err is nil.
func reasonOf(err error) string {
	if err == nil {
		return ""
	}
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return strings.TrimSpace(info.GetReason() + " " + info.GetMetadata()["cause"])
		}
	}
	return err.Error()
}
