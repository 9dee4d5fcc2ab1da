package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/text/shell"
)

// The helpers in this file use a Kafka client to create groups and transactions on a real cluster. Then they check what the
// command "coordsvc explain" says about them.

// explainOnEveryRelease checks how explain describes a group before and after its first commit. Before Kafka 0.10.1, no
// request shows a group without members, so explain must report that it could not get a description.
func explainOnEveryRelease(t *testing.T, cluster *kafkatest.Cluster, version string) {
	o := newOperator(t, cluster)
	e := o.awaitFinding("shipments", "SERVING")
	if strings.HasPrefix(version, "0.8") || strings.HasPrefix(version, "0.9") || strings.HasPrefix(version, "0.10.0") {
		require.Nil(t, e.GetDescription())
		require.Equal(t, "DESCRIPTION", e.GetGaps()[len(e.GetGaps())-1].GetKind())
		return
	}
	require.Contains(t, e.GetMessage(), `Group "shipments" does not exist.`)
	o.commitOffset("shipments")
	all := o.explainAll("shipments", "shipmnets")
	require.Equal(t, "Empty, 0 members, classic group that only stores offsets", all[0].GetExplanation().GetDescription().GetSummary())
	require.Contains(t, all[1].GetExplanation().GetMessage(), `Group "shipmnets" does not exist. Did you mean "shipments"?`)
}

// keysOfEveryType checks how explain describes a Kafka Connect group, a consumer group, a share group and a transactional
// id. It needs Kafka 4.2 or later.
func keysOfEveryType(t *testing.T, o operator) {
	client, err := kgo.NewClient(kgo.SeedBrokers(o.cluster.Bootstrap()...), kgo.ClientID("worker-1"))
	require.NoError(t, err)
	defer client.Close()
	topics := []string{"__consumer_offsets"}

	join := kmsg.NewPtrJoinGroupRequest() // this member never sends SyncGroup, so its group keeps rebalancing
	join.Group, join.ProtocolType, join.InstanceID = "connect-cluster", "connect", new("first")
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis, join.Protocols = 60_000, 60_000, []kmsg.JoinGroupRequestProtocol{{Name: "default"}}
	joined, err := join.RequestWith(t.Context(), client)
	require.NoError(t, err)
	require.NoError(t, kerr.ErrorForCode(joined.ErrorCode))

	consumer := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	consumer.Group, consumer.MemberID, consumer.RebalanceTimeoutMillis = "new-protocol", "member-1", 60_000
	consumer.SubscribedTopicNames, consumer.Topics = topics, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	consumed, err := consumer.RequestWith(t.Context(), client)
	require.NoError(t, err)
	require.NoError(t, kerr.ErrorForCode(consumed.ErrorCode))

	share := kmsg.NewPtrShareGroupHeartbeatRequest()
	share.GroupID, share.MemberID, share.SubscribedTopicNames = "jobs", "member-1", topics
	shared, err := share.RequestWith(t.Context(), client)
	require.NoError(t, err)
	require.NoError(t, kerr.ErrorForCode(shared.ErrorCode))

	all := o.explainAll("connect-cluster", "new-protocol", "jobs")
	require.Contains(t, all[0].GetExplanation().GetMessage(), `Group "connect-cluster" is rebalancing`)
	for n, kind := range []string{"Kafka Connect group (classic protocol)", "consumer group", "share group"} {
		d := all[n].GetExplanation().GetDescription()
		require.Contains(t, d.GetSummary(), ", 1 member, "+kind)
		require.Equal(t, []string{"worker-1", "127.0.0.1"}, []string{d.GetMembers()[0].GetClientId(), d.GetMembers()[0].GetHost()})
	}
	openTransaction(t, o)
}

func openTransaction(t *testing.T, o operator) {
	o.placeTopic("ledger", []int32{1, 2})
	producer, err := kgo.NewClient(kgo.SeedBrokers(o.cluster.Bootstrap()...), kgo.TransactionalID("payer"))
	require.NoError(t, err)
	defer producer.Close()
	began := time.Now()
	require.NoError(t, producer.BeginTransaction())
	require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "ledger"}).FirstErr())
	described := func() *coordsvcv1.KeyDescription {
		var resp coordsvcv1.FindCoordinatorsResponse
		o.read(&resp, "explain", "--type", "transaction", "payer")
		return resp.GetResults()[0].GetExplanation().GetDescription()
	}
	require.WithinRange(t, described().GetOpenSince().AsTime(), began.Truncate(time.Millisecond), time.Now())
	require.NoError(t, producer.EndTransaction(t.Context(), kgo.TryCommit))
	o.await(func() bool { return described().GetState() == "CompleteCommit" })
	require.Equal(t, "CompleteCommit, no open transaction", described().GetSummary())
}

// adviceRemovesADenial checks that the kafka-acls.sh command that explain suggests really grants the missing permission.
// The given user starts without any ACL, and the command runs as the super user admin.
func adviceRemovesADenial(t *testing.T, user operator) {
	const key = "it's\t$(the) group"
	tools, err := user.cluster.Tools(t.Context())
	require.NoError(t, err)
	dir := t.TempDir()
	settings := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" + saslPackage + `plain.PlainLoginModule required username="admin" password="s3cret";`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "admin.properties"), []byte(settings), 0o600))

	printed := exec.CommandContext(t.Context(), "bash", "-c", "kafka-acls.sh() { "+shell.Line(tools["kafka-acls.sh"]...)+` "$@"; }; `+user.awaitFinding(key, "NOT_ALLOWED").GetCommand())
	printed.Dir = dir
	out, err := printed.CombinedOutput()
	require.NoError(t, err, "%s", out)
	user.awaitFinding(key, "SERVING")

	all := user.explainAll("payments", key)
	require.Contains(t, all[0].GetExplanation().GetCommand(), "--allow-principal User:team --operation Describe --group payments")
	require.Equal(t, "SERVING", all[1].GetExplanation().GetFinding(), "the denial of the first key must not affect the second")
}
