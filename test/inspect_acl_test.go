package test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

// These subtests share a cluster of two brokers, in which ACLs can hide information from coordsvc. The listener named
// "FIRST" exists only on broker 1. The controller quorum consists of broker 1 and two dedicated controllers.
func TestKafkaFaultsAreDiagnosedOnAClusterWithACLs(t *testing.T) {
	t.Parallel()
	kafkatest.RequireReal(t, "4.4.0")
	const login = saslPackage + `plain.PlainLoginModule required user_coordsvc="s3cret" user_team="s3cret" user_admin="s3cret";`
	cluster := kafkatest.Start(t, kafkatest.Options{
		Version: "4.4.0", Brokers: 2, Controllers: 1, ControllerOnly: []int32{8, 9},
		Listeners: []kafkatest.Listener{{Name: "CLIENTS", Protocol: "SASL_PLAINTEXT"}, {Name: "FIRST", Protocol: "SASL_PLAINTEXT", Only: 1}},
		Properties: map[string]string{
			"sasl.enabled.mechanisms":                      "PLAIN",
			"listener.name.clients.plain.sasl.jaas.config": login,
			"listener.name.first.plain.sasl.jaas.config":   login,
			"authorizer.class.name":                        "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":                                  "User:ANONYMOUS;User:admin", // the brokers and this test are ANONYMOUS
		},
	})
	require.NoError(t, cluster.Warm(t.Context()))

	password := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(password, []byte("s3cret"), 0o600))
	as := func(user string) []string {
		return []string{"--kafka-sasl-mechanism", "PLAIN", "--kafka-sasl-username", user, "--kafka-sasl-password-file", password}
	}

	t.Run("ok-to-stop names the missing ACLs", func(t *testing.T) {
		o := newOperator(t, cluster)
		aclsHideFacts(t, o, o.on("CLIENTS", append(as("coordsvc"), "--timeout", "20s")...))
	})
	t.Run("the suggested ACL command grants access", func(t *testing.T) {
		adviceRemovesADenial(t, newOperator(t, cluster).on("CLIENTS", append(as("team"), "--timeout", "20s")...))
	})
	t.Run("an ACL denies one topic", func(t *testing.T) {
		o := newOperator(t, cluster)
		aclDeniesOneTopic(t, o, o.on("CLIENTS", append(as("coordsvc"), "--timeout", "20s")...))
	})
	t.Run("controllers stop", func(t *testing.T) { controllersStop(t, newOperator(t, cluster)) })
	t.Run("explain describes groups and transactions", func(t *testing.T) { keysOfEveryType(t, newOperator(t, cluster)) })
	t.Run("a listener is missing", func(t *testing.T) {
		o := newOperator(t, cluster)
		listenerIsMissing(t, o, o.on("FIRST", append(as("admin"), "--timeout", "20s")...))
	})
	t.Run("too few replicas are in sync", func(t *testing.T) { tooFewInSync(t, newOperator(t, cluster)) })
}

// aclsHideFacts grants permissions one after the other. At each stage, ok-to-stop must name the permissions that it still
// lacks. It must not report SAFE until it can read the information that the verdict depends on.
func aclsHideFacts(t *testing.T, admin, user operator) {
	for _, group := range admin.groupsOf(2, 3) {
		admin.commitOffset(group)
	}
	counted := func(resp *coordsvcv1.OkToStopResponse) (keys uint32) {
		for _, p := range resp.GetPartitions() {
			keys += p.GetKeys()
		}
		return keys
	}
	notSeen := func(resp *coordsvcv1.OkToStopResponse) string { return strings.Join(resp.GetNotSeen(), "\n") }

	resp := user.okToStop(2)
	require.Equal(t, coordsvcv1.OkToStopResponse_UNKNOWN, resp.GetVerdict(), resp)
	require.Empty(t, resp.GetPartitions())
	require.Contains(t, notSeen(resp), "grant coordsvc DESCRIBE on TOPIC __consumer_offsets")
	for _, permission := range []string{"DESCRIBE on TOPIC *", "DESCRIBE_CONFIGS on TOPIC *", "on CLUSTER", "on GROUP *", "on TRANSACTIONAL_ID *"} {
		require.Contains(t, notSeen(resp), permission, "the first result must name all that the check needs")
	}

	for _, topic := range []string{"__consumer_offsets", "__transaction_state", "__share_group_state"} {
		admin.allow(kmsg.ACLResourceTypeTopic, topic, kmsg.ACLOperationDescribe)
	}
	user.await(func() bool { resp = user.okToStop(2); return len(resp.GetPartitions()) > 0 })
	require.Equal(t, coordsvcv1.OkToStopResponse_UNKNOWN, resp.GetVerdict(), "the verdict depends on min.insync.replicas, which the ACLs hide")
	require.Zero(t, counted(resp))
	require.Contains(t, notSeen(resp), "grant coordsvc DESCRIBE_CONFIGS on TOPIC __consumer_offsets")
	require.Contains(t, notSeen(resp), "grant coordsvc DESCRIBE on CLUSTER")

	admin.allow(kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationDescribeConfigs)
	resp = user.expect("SAFE", "2", "--no-strict")
	require.Regexp(t, `^It is safe to stop broker 2 in cluster \S+ as far as coordsvc can tell: coordsvc could not check topics that ACLs may hide `+
		`\(grant coordsvc DESCRIBE on TOPIC \*\), whether the number of partitions of __consumer_offsets has changed \(grant coordsvc DESCRIBE on GROUP \*\), `+
		`whether the number of partitions of __transaction_state has changed \(grant coordsvc DESCRIBE on TRANSACTIONAL_ID \*\) and the controller quorum \(grant coordsvc DESCRIBE on CLUSTER\)\. `+
		`Broker 2 holds \d+ replicas that coordsvc can see\.$`, resp.GetMessage())
	require.Len(t, resp.GetNotChecked(), 4)
	user.expect("UNKNOWN TOPICS_NOT_SEEN QUORUM_NOT_SEEN", "2")

	code, text := user.run("is-whole", "1,2,8,9", "--no-strict")
	require.Equal(t, 1, code, text)
	require.Regexp(t, "^coordsvc cannot tell .* because it could not check node 8 and node 9", text)
	code, text = user.run("is-whole", "1,2", "--no-strict")
	require.Equal(t, 0, code, text)

	admin.allow(kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationDescribe)
	admin.allow(kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationDescribe)
	user.await(func() bool { resp = user.okToStop(2); return counted(resp) > 0 })
	require.EqualValues(t, 3, counted(resp))
	require.Contains(t, user.expect("UNKNOWN TOPICS_NOT_SEEN", "2").GetAdvice(), "add an exception for the partition count")
	for _, what := range resp.GetNotSeen() {
		require.Regexp(t, `transactional ids|the number of partitions|whether the leaders serve|^whether it has \w+ on TOPIC \*`, what)
	}
	require.Contains(t, notSeen(resp), "whether it has DESCRIBE on TOPIC *", "only a user topic can prove this ACL, and there is none yet")
	user.expect("SAFE", "2", "--ignore-partition-count")

	admin.allow(kmsg.ACLResourceTypeGroup, "*", kmsg.ACLOperationDescribe)
	admin.allow(kmsg.ACLResourceTypeTransactionalId, "*", kmsg.ACLOperationDescribe)
	require.Empty(t, user.expect("SAFE", "2").GetNotChecked())
}

// aclDeniesOneTopic uses an ACL to hide one topic from coordsvc. The topic's only replica is on broker 2. Metadata omits
// the topic without an error, but ok-to-stop must still report that it could not check a topic.
func aclDeniesOneTopic(t *testing.T, admin, user operator) {
	admin.placeTopic("salaries", []int32{2})
	admin.addACL(kmsg.ACLPermissionTypeDeny, kmsg.ACLResourceTypeTopic, "salaries", kmsg.ACLOperationDescribe)
	require.Contains(t, user.expect("UNKNOWN TOPICS_NOT_SEEN", "2").GetMessage(), "1 topic hidden by ACLs")
	code, text := user.run("ok-to-stop", "2", "--no-strict")
	require.Equal(t, 0, code, text)
	require.Contains(t, text, "could not check 1 topic hidden by ACLs")
	require.NotContains(t, text, "salaries")
	user.expect("SAFE", "2", "--ignore-topic", "salaries")
	user.expect("SAFE", "1")
}

func controllersStop(t *testing.T, o operator) {
	o.flags = append(o.flags, "--ignore-topic", "salaries")
	require.Equal(t, []int32{9}, o.expect("SAFE", "9").GetControllers())
	require.NoError(t, o.cluster.Controller(9).Stop())
	require.True(t, o.expect("NOT_SAFE NO_MAJORITY", "1").GetWaitingHelps())
	o.expect("SAFE", "2")
	code, text := o.run("is-whole")
	require.Equal(t, 1, code, text)
	require.Contains(t, text, "controller 9 is down")

	o.cluster.Controller(8).Kill()
	quick := o.on("PLAINTEXT", "--ignore-topic", "salaries", "--timeout", "5s") // without a quorum, the command waits for its timeout
	quick.expect("UNKNOWN QUORUM_SILENT", "2")
	code, text = quick.run("ok-to-stop", "2", "--no-strict")
	require.Equal(t, 1, code, "ok-to-stop must fail with --no-strict too: %s", text)
	require.NoError(t, o.cluster.Controller(8).Restart(t.Context()))
	o.expect("SAFE", "2")
}

// allow adds an ACL that lets the Kafka user "coordsvc" do one operation on a resource.
func (o operator) allow(resource kmsg.ACLResourceType, name string, operation kmsg.ACLOperation) {
	o.t.Helper()
	o.addACL(kmsg.ACLPermissionTypeAllow, resource, name, operation)
}

func (o operator) addACL(permission kmsg.ACLPermissionType, resource kmsg.ACLResourceType, name string, operation kmsg.ACLOperation) {
	o.t.Helper()
	acl := kmsg.NewCreateACLsRequestCreation()
	acl.ResourceType, acl.ResourceName, acl.ResourcePatternType = resource, name, kmsg.ACLResourcePatternTypeLiteral
	acl.Principal, acl.Host, acl.Operation, acl.PermissionType = "User:coordsvc", "*", operation, permission
	request := kmsg.NewPtrCreateACLsRequest()
	request.Creations = append(request.Creations, acl)
	resp, err := request.RequestWith(o.t.Context(), o.kafka)
	require.NoError(o.t, err)
	require.Zero(o.t, resp.Results[0].ErrorCode)
}

// listenerIsMissing connects through a listener that only broker 1 has. For the groups that broker 2 coordinates, explain
// must report LISTENER_MISSING.
func listenerIsMissing(t *testing.T, everywhere, first operator) {
	groups := kafkatest.WellFormedKeys(0, "listener", 20)
	want, got := map[string]string{}, map[string]string{}
	for _, r := range everywhere.explainAll(groups...) {
		want[r.GetKey()] = map[int32]string{1: "SERVING", 2: "LISTENER_MISSING"}[r.GetCoordinator().GetNodeId()]
	}
	for _, r := range first.explainAll(groups...) {
		got[r.GetKey()] = r.GetExplanation().GetFinding()
	}
	require.Equal(t, want, got)
}

// tooFewInSync stops broker 2, which leaves __consumer_offsets with fewer in-sync replicas than min.insync.replicas.
// Offset commits then fail, although the coordinator still serves other requests. "coordsvc ok-to-stop" must predict that
// failure before the stop, and "coordsvc explain" must report it afterward.
func tooFewInSync(t *testing.T, o operator) {
	o.configure(kmsg.ConfigResourceTypeTopic, "__consumer_offsets", "min.insync.replicas", "2")
	o.flags = append(o.flags, "--ignore-topic", "salaries")

	var report *coordsvcv1.OkToStopResponse
	o.await(func() bool {
		report = o.okToStop(2)
		return report.GetVerdict() == coordsvcv1.OkToStopResponse_NOT_SAFE
	})
	failing := 0
	for _, p := range report.GetPartitions() {
		if p.GetKeyType() == coordsvcv1.KeyType_GROUP {
			require.Equal(t, coordsvcv1.Fate_COMMITS_FAIL, p.GetFate(), p)
			failing++
		}
	}
	require.Equal(t, 50, failing, report)
	require.NoError(t, o.cluster.Broker(2).Stop())
	o.on("PLAINTEXT", "--timeout", "20s").awaitFinding("g1", "COMMITS_FAIL")
	require.Error(t, o.tryCommit("g1"))
}
