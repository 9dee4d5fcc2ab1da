package rpc

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A fetchingQuorum describes a cluster with brokers 1 to 3, whose followers in the controller quorum fetch every 500 ms.
type fetchingQuorum struct {
	voters  []int32 // the first one leads
	stopped int32   // a voter that stops just before the call, or 0
	// noIdleRecords means that the metadata log doesn't grow, as with metadata.max.idle.interval.ms=0.
	noIdleRecords bool
	// newLeader, if set, takes over 250 ms into the call. Its clock is an hour behind.
	newLeader int32
	lagging   map[int32][]int32
	topics    []democluster.Topic
	roundTrip time.Duration
	// deniedConfigs is a topic whose configs coordsvc may not read.
	deniedConfigs string
}

// link starts the cluster. Make the call at once, because the events are timed from now.
func (f fetchingQuorum) link(t *testing.T) *link {
	began := time.Now()
	layout := democluster.Layout{Brokers: 3, Voters: f.voters, Lagging: f.lagging, Topics: f.topics}
	layout.Alter = func(_ int32, resp kafkawire.Response) {
		if quorum, ok := resp.(*kafkawire.DescribeQuorumResponse); ok {
			f.describe(quorum.Partition, time.Since(began).Milliseconds())
			quorum.Nodes = []kafkawire.QuorumNode{{NodeID: 8, Listeners: []kafkawire.QuorumListener{{Host: "controller-8", Port: 9093}}}}
		}
		if f.deniedConfigs != "" {
			denyConfigsOf(f.deniedConfigs, resp)
		}
	}
	return newLink(t, layout, max(f.roundTrip, time.Millisecond))
}

func (f fetchingQuorum) describe(p *kafkawire.QuorumPartition, elapsed int64) {
	const interval, heldFor = 500, 400
	start := 2 * time.Hour.Milliseconds()
	hasNewLeader := f.newLeader != 0 && elapsed >= 250
	if hasNewLeader {
		p.Leader = f.newLeader
		start -= time.Hour.Milliseconds()
	}

	for n := range p.Voters {
		voter := &p.Voters[n]
		fetches := elapsed / interval
		fetched := start + fetches*interval
		switch {
		case voter.NodeID == p.Leader:
			fetched = start + elapsed
		case voter.NodeID != f.stopped:
		case hasNewLeader:
			fetches, fetched = 0, -1
		case elapsed >= heldFor: // the leader has answered the last request of the stopped voter
			fetches, fetched = 0, start+heldFor
		}
		if f.noIdleRecords {
			fetches = 0
		}
		voter.LogEndOffset = 100 + fetches
		voter.LastFetchMillis, voter.LastCaughtUpMillis = fetched, fetched
	}
}

func namesOfReasons(reasons []*coordsvcv1.StopReason) (names []string) {
	for _, reason := range reasons {
		names = append(names, reason.GetName())
	}
	return names
}

func TestOkToStopWaitsForTheOtherControllersOnlyBeforeAVoterMayStop(t *testing.T) {
	type request = coordsvcv1.OkToStopRequest
	const atOnce, oneFetch, twoFetches, untilLagging = 400 * time.Millisecond, 800 * time.Millisecond, 1200 * time.Millisecond, 2600 * time.Millisecond
	const overtimeEnds = 6 * time.Second
	three, five, mixed := []int32{7, 8, 9}, []int32{5, 6, 7, 8, 9}, []int32{1, 2, 9}
	second := durationpb.New(time.Second)
	oneReplica := fetchingQuorum{voters: three, topics: []democluster.Topic{{Name: "scratch", Replicas: []int32{2}, MinInSync: 1}}}
	controllerHost := []string{"controller-8"}

	for name, tc := range map[string]struct {
		quorum fetchingQuorum
		req    *request
		reason string
		within time.Duration
	}{
		"all are running":            {fetchingQuorum{voters: three}, &request{NodeIds: []int32{8}}, "", oneFetch},
		"one has stopped":            {fetchingQuorum{voters: three, stopped: 9}, &request{NodeIds: []int32{8}}, "NO_MAJORITY", untilLagging},
		"the leader is to stop":      {fetchingQuorum{voters: three, stopped: 9}, &request{NodeIds: []int32{7}}, "NO_MAJORITY", untilLagging},
		"the stopped one is named":   {fetchingQuorum{voters: three, stopped: 9}, &request{NodeIds: []int32{9}}, "", oneFetch},
		"no idle records":            {fetchingQuorum{voters: three, noIdleRecords: true}, &request{NodeIds: []int32{8}}, "", twoFetches},
		"no idle records, stopped":   {fetchingQuorum{voters: three, noIdleRecords: true, stopped: 9}, &request{NodeIds: []int32{8}}, "NO_MAJORITY", untilLagging},
		"a new leader":               {fetchingQuorum{voters: three, noIdleRecords: true, newLeader: 8}, &request{NodeIds: []int32{8}}, "", oneFetch},
		"a new leader, stopped":      {fetchingQuorum{voters: three, newLeader: 8, stopped: 9}, &request{NodeIds: []int32{8}}, "NO_MAJORITY", oneFetch},
		"five voters, one to spare":  {fetchingQuorum{voters: five, stopped: 9}, &request{NodeIds: []int32{8}}, "", untilLagging},
		"five voters, none to spare": {fetchingQuorum{voters: five, stopped: 9}, &request{NodeIds: []int32{7, 8}}, "NO_MAJORITY", untilLagging},
		"a broker with a vote":       {fetchingQuorum{voters: mixed}, &request{NodeIds: []int32{2}}, "", oneFetch},
		"a voting broker, stopped":   {fetchingQuorum{voters: mixed, stopped: 9}, &request{NodeIds: []int32{2}}, "NO_MAJORITY", untilLagging},
		"a slow link":                {fetchingQuorum{voters: three, roundTrip: 200 * time.Millisecond}, &request{NodeIds: []int32{8}}, "", overtimeEnds},
		"a slow link, stopped":       {fetchingQuorum{voters: three, roundTrip: 200 * time.Millisecond, stopped: 9}, &request{NodeIds: []int32{8}}, "NO_MAJORITY", overtimeEnds},
		"a short timeout":            {fetchingQuorum{voters: three}, &request{NodeIds: []int32{8}, Timeout: second}, "", oneFetch},
		"a short timeout, stopped":   {fetchingQuorum{voters: three, stopped: 9}, &request{NodeIds: []int32{8}, Timeout: second}, "NOT_CONFIRMED", twoFetches},
		"a broker without a vote":    {fetchingQuorum{voters: three, stopped: 9}, &request{NodeIds: []int32{1}}, "", atOnce},
		"a host":                     {fetchingQuorum{voters: three}, &request{Hosts: []string{"broker-1"}}, "", oneFetch},
		"a host, stopped":            {fetchingQuorum{voters: three, stopped: 9}, &request{Hosts: []string{"broker-1"}}, "HOST_MAY_HAVE_VOTER", untilLagging},
		"a host and a port":          {fetchingQuorum{voters: three, stopped: 9}, &request{Hosts: []string{"broker-1:9092"}}, "", atOnce},
		"a controller's host":        {fetchingQuorum{voters: three}, &request{Hosts: controllerHost}, "", oneFetch},
		"a broker may share it":      {oneReplica, &request{Hosts: controllerHost}, "HOST_MAY_HAVE_BROKER", atOnce},
		"a controller's port":        {oneReplica, &request{Hosts: []string{"controller-8:9093"}}, "", oneFetch},
		"a rack, stopped":            {fetchingQuorum{voters: three, stopped: 9}, &request{Racks: []string{"a"}}, "RACK_MAY_HAVE_VOTER", untilLagging},
		"only brokers vote":          {fetchingQuorum{voters: []int32{1, 2, 3}}, &request{NodeIds: []int32{2}}, "", atOnce},
		"the quorum is ignored":      {fetchingQuorum{voters: three, stopped: 9}, &request{NodeIds: []int32{8}, IgnoreQuorum: true}, "", atOnce},
		"already refused":            {fetchingQuorum{voters: mixed, lagging: map[int32][]int32{0: {3}}}, &request{NodeIds: []int32{2}}, "COMMITS_FAIL", atOnce},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				resp, err := invoke(t.Context(), tc.quorum.link(t).service(t), tc.req, (*CoordinatorService).OkToStop)

				require.NoError(t, err)
				require.Equal(t, tc.reason, strings.Join(namesOfReasons(resp.GetReasons()), " "), resp.GetMessage())
				require.Less(t, time.Since(began), tc.within)
			})
		})
	}
}

func TestControllersHostIsRefusedBesideAnotherNode(t *testing.T) {
	type request = coordsvcv1.OkToStopRequest
	for name, req := range map[string]*request{
		"a broker's id":           {NodeIds: []int32{1}},
		"a broker's host":         {Hosts: []string{"broker-1"}},
		"a broker's port":         {Hosts: []string{"broker-1:9092"}},
		"a rack":                  {Racks: []string{"a"}},
		"another controller's id": {NodeIds: []int32{9}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := fetchingQuorum{voters: []int32{5, 6, 7, 8, 9}}.link(t).service(t)
				hosts := req.GetHosts()

				req.Hosts = append(slices.Clone(hosts), "controller-8")
				_, err := invoke(t.Context(), s, req, (*CoordinatorService).OkToStop)
				require.Equal(t, codes.InvalidArgument, status.Code(err))
				require.ErrorContains(t, err, "by their ids, or as host:port")

				req.Hosts = append(slices.Clone(hosts), "controller-8:9093")
				resp, err := invoke(t.Context(), s, req, (*CoordinatorService).OkToStop)
				require.NoError(t, err)
				require.Empty(t, resp.GetReasons(), "the advice helps")
			})
		})
	}
}

func TestControllersHostPassesOnlyIfEveryBrokerCanStop(t *testing.T) {
	type request = coordsvcv1.OkToStopRequest
	others := map[string]*request{
		"nothing":           {},
		"the controller id": {NodeIds: []int32{8}},
	}
	onlyReplica := []democluster.Topic{{Name: "scratch", Replicas: []int32{2}, MinInSync: 1}}

	for name, req := range others {
		req.Hosts = append(req.GetHosts(), "controller-8")
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				check := func(topics []democluster.Topic) *coordsvcv1.OkToStopResponse {
					s := fetchingQuorum{voters: []int32{7, 8, 9}, topics: topics}.link(t).service(t)
					resp, err := invoke(t.Context(), s, req, (*CoordinatorService).OkToStop)
					require.NoError(t, err)
					return resp
				}
				require.Empty(t, check(nil).GetReasons(), "a healthy cluster passes")

				blocked := check(onlyReplica)
				require.Equal(t, []string{"HOST_MAY_HAVE_BROKER"}, namesOfReasons(blocked.GetReasons()))
				require.Len(t, blocked.GetSummary().GetSuggestions(), 1)

				req.IgnoreTopics = blocked.GetSummary().GetSuggestions()[0].GetValues()
				excepted := check(onlyReplica)
				require.Empty(t, excepted.GetReasons(), "the suggested exception helps")
				require.Equal(t, `topic "scratch"`, excepted.GetIgnored().GetSummary())
			})
		})
	}
}

func TestControllersHostNamesWhatALenientCheckHasSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pair := []democluster.Topic{{Name: "pair", Replicas: []int32{1, 2}, MinInSync: 2}}
		s := fetchingQuorum{voters: []int32{7, 8, 9}, topics: pair, deniedConfigs: "pair"}.link(t).service(t)

		req := &coordsvcv1.OkToStopRequest{Hosts: []string{"controller-8"}, Strict: new(false)}
		resp, err := invoke(t.Context(), s, req, (*CoordinatorService).OkToStop)
		require.NoError(t, err)
		require.Equal(t, coordsvcv1.OkToStopResponse_SAFE, resp.GetVerdict())
		require.Contains(t, resp.GetMessage(), `could not check min.insync.replicas of topic "pair"`)
		require.Len(t, resp.GetNotChecked(), 1)
	})
}

func TestListPartitionsDoubtsOnlyTheVotingBrokersAfterAControllerHasStopped(t *testing.T) {
	for name, tc := range map[string]struct {
		stopped int32
		timeout time.Duration
		want    []string
	}{
		"all are running": {0, 5 * time.Second, []string{"SAFE", "SAFE", "SAFE"}},
		"one has stopped": {9, 5 * time.Second, []string{"NOT_SAFE", "NOT_SAFE", "SAFE"}},
		"a short timeout": {9, time.Second, []string{"UNKNOWN", "UNKNOWN", "SAFE"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := fetchingQuorum{voters: []int32{1, 2, 9}, stopped: tc.stopped}.link(t).service(t)
				resp, err := invoke(t.Context(), s, &coordsvcv1.ListPartitionsRequest{Timeout: durationpb.New(tc.timeout)}, (*CoordinatorService).ListPartitions)
				require.NoError(t, err)

				var verdicts []string
				for _, broker := range resp.GetBrokers() {
					verdicts = append(verdicts, broker.GetVerdict().String())
				}
				require.Equal(t, tc.want, verdicts)
			})
		})
	}
}

func TestIsWholeWaitsForTheControllersOnlyIfOneIsNamed(t *testing.T) {
	for name, tc := range map[string]struct {
		stopped      int32
		nodes        []int32
		whole, waits bool
	}{
		"a running controller": {nodes: []int32{9}, whole: true, waits: true},
		"a stopped controller": {stopped: 9, nodes: []int32{9}, waits: true},
		"only brokers":         {nodes: []int32{1, 2, 3}, whole: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				s := fetchingQuorum{voters: []int32{1, 8, 9}, stopped: tc.stopped}.link(t).service(t)
				resp, err := invoke(t.Context(), s, &coordsvcv1.IsWholeRequest{NodeIds: tc.nodes}, (*CoordinatorService).IsWhole)

				require.NoError(t, err)
				require.Equal(t, tc.whole, resp.GetWhole(), resp.GetMessage())
				require.Equal(t, tc.waits, time.Since(began) >= 400*time.Millisecond)
			})
		})
	}
}

func TestOkToStopNoticesABrokerThatFailsWhileItWaitsForAController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := fetchingQuorum{voters: []int32{1, 2, 9}, noIdleRecords: true}.link(t)
		time.AfterFunc(700*time.Millisecond, func() { l.kill(3) })
		resp, err := invoke(t.Context(), l.service(t), &coordsvcv1.OkToStopRequest{NodeIds: []int32{2}}, (*CoordinatorService).OkToStop)

		require.NoError(t, err)
		require.Contains(t, namesOfReasons(resp.GetReasons()), "BROKER_SILENT", resp.GetMessage())
	})
}
