package test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	coordsvcv1 "github.com/coordsvc/coordsvc/api/gen/coordsvc/v1"
	"github.com/coordsvc/coordsvc/internal/kafkatest"
)

// Two brokers are enough to hide facts: by ACLs, and by a listener that only one of them has.
func TestKafkaTwoBrokers(t *testing.T) {
	t.Parallel()
	kafkatest.RequireReal(t, "4.4.0")
	const login = saslPackage + `plain.PlainLoginModule required user_coordsvc="s3cret" user_admin="s3cret";`
	cluster := kafkatest.Start(t, kafkatest.Options{
		Version: "4.4.0", Brokers: 2, Controllers: 1,
		Listeners: []kafkatest.Listener{{Name: "CLIENTS", Protocol: "SASL_PLAINTEXT"}, {Name: "FIRST", Protocol: "SASL_PLAINTEXT", Only: 1}},
		Properties: map[string]string{
			"sasl.enabled.mechanisms":                      "PLAIN",
			"listener.name.clients.plain.sasl.jaas.config": login,
			"listener.name.first.plain.sasl.jaas.config":   login,
			"authorizer.class.name":                        "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":                                  "User:ANONYMOUS;User:admin", // anonymous are the brokers and this test
		},
	})
	require.NoError(t, cluster.Warm(t.Context()))
	password := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(password, []byte("s3cret"), 0o600))
	as := func(user string) []string {
		return []string{"--kafka-sasl-mechanism", "PLAIN", "--kafka-sasl-username", user, "--kafka-sasl-password-file", password}
	}
	t.Run("ACLs hide facts", func(t *testing.T) {
		o := newOperator(t, cluster)
		aclsHideFacts(t, o, o.on("CLIENTS", append(as("coordsvc"), "--timeout", "3s")...))
	})
	t.Run("a listener is missing", func(t *testing.T) {
		o := newOperator(t, cluster)
		listenerIsMissing(t, o, o.on("FIRST", append(as("admin"), "--timeout", "20s")...))
	})
	t.Run("too few replicas are in sync", func(t *testing.T) { tooFewInSync(t, newOperator(t, cluster)) })
}

// With ACLs, ok-to-stop names the permission behind everything that it could not see, and
// is never SAFE before it has seen what decides.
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

	admin.allow(kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationDescribe)
	user.await(func() bool { resp = user.okToStop(2); return len(resp.GetPartitions()) > 0 })
	require.Equal(t, coordsvcv1.OkToStopResponse_UNKNOWN, resp.GetVerdict(), "min.insync.replicas decides, and is hidden")
	require.Zero(t, counted(resp))
	require.Contains(t, notSeen(resp), "grant coordsvc DESCRIBE_CONFIGS on TOPIC __consumer_offsets")
	require.Contains(t, notSeen(resp), "grant coordsvc DESCRIBE on CLUSTER")

	admin.allow(kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationDescribeConfigs)
	admin.allow(kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationDescribe)
	user.await(func() bool { resp = user.okToStop(2); return counted(resp) > 0 })
	require.EqualValues(t, 3, counted(resp))
	require.Equal(t, coordsvcv1.OkToStopResponse_SAFE, resp.GetVerdict(), resp.GetMessage())
	for _, what := range resp.GetNotSeen() {
		require.Contains(t, what, "transactional ids")
	}
	require.NotEmpty(t, resp.GetNotSeen())
}

// allow grants the user coordsvc one operation.
func (o operator) allow(resource kmsg.ACLResourceType, name string, operation kmsg.ACLOperation) {
	o.t.Helper()
	acl := kmsg.NewCreateACLsRequestCreation()
	acl.ResourceType, acl.ResourceName, acl.ResourcePatternType = resource, name, kmsg.ACLResourcePatternTypeLiteral
	acl.Principal, acl.Host, acl.Operation, acl.PermissionType = "User:coordsvc", "*", operation, kmsg.ACLPermissionTypeAllow
	request := kmsg.NewPtrCreateACLsRequest()
	request.Creations = append(request.Creations, acl)
	resp, err := request.RequestWith(o.t.Context(), o.kafka)
	require.NoError(o.t, err)
	require.Zero(o.t, resp.Results[0].ErrorCode)
}

// Clients that use the listener of broker 1 cannot reach the keys of broker 2.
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

// A coordinator can serve requests and still fail to commit offsets.
func tooFewInSync(t *testing.T, o operator) {
	config, required := kmsg.NewIncrementalAlterConfigsRequestResourceConfig(), "2"
	config.Name, config.Value = "min.insync.replicas", &required
	topic := kmsg.NewIncrementalAlterConfigsRequestResource()
	topic.ResourceType, topic.ResourceName = kmsg.ConfigResourceTypeTopic, "__consumer_offsets"
	topic.Configs = append(topic.Configs, config)
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, topic)
	resp, err := request.RequestWith(t.Context(), o.kafka)
	require.NoError(t, err)
	require.Zero(t, resp.Resources[0].ErrorCode)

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
	o.awaitFinding("g1", "COMMITS_FAIL")
}
