package test

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// The helpers in this file put a cluster into a given state through Kafka's admin APIs, and check what ok-to-stop
// reports.

// placeTopic creates a topic with one partition, whose replicas are on the given brokers. The settings are topic configs,
// given as alternating names and values. Call [operator.throttle] to slow down the topic's replication.
func (o operator) placeTopic(name string, replicas []int32, settings ...string) {
	o.t.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	for i := 0; i < len(settings); i += 2 {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: settings[i], Value: &settings[i+1]})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	resp, err := request.RequestWith(o.t.Context(), o.kafka)
	require.NoError(o.t, err)
	require.NoError(o.t, kerr.ErrorForCode(resp.Topics[0].ErrorCode), name)
	o.await(func() bool { _, led := o.leaders()[name+"-0"]; return led })
	// With ZooKeeper, this config takes effect only if it is set after the topic was created.
	o.configure(kmsg.ConfigResourceTypeTopic, name, "leader.replication.throttled.replicas", "*")
}

func (o operator) configure(kind kmsg.ConfigResourceType, name, setting, value string) {
	o.t.Helper()
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kind, name
	resource.Configs = []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: setting, Value: &value}}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	var code int16
	o.await(func() bool { // the broker that gets the request may not know a new topic yet
		resp, err := request.RequestWith(o.t.Context(), o.kafka)
		require.NoError(o.t, err)
		code = resp.Resources[0].ErrorCode
		return code != kerr.UnknownTopicOrPartition.Code
	})
	require.NoError(o.t, kerr.ErrorForCode(code))
}

// throttle limits the rate at which each broker sends data to replicas that are catching up.
func (o operator) throttle(bytesPerSecond int) {
	o.t.Helper()
	for _, b := range o.cluster.Brokers() {
		o.configure(kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(b.ID)), "leader.replication.throttled.rate", strconv.Itoa(bytesPerSecond))
	}
}

func (o operator) reassign(topic string, replicas ...int32) {
	o.t.Helper()
	request := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	request.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}}}}
	resp, err := request.RequestWith(o.t.Context(), o.kafka)
	require.NoError(o.t, err)
	require.NoError(o.t, cmp.Or(kerr.ErrorForCode(resp.ErrorCode), kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)))
}

// expect waits until ok-to-stop returns the wanted verdict and reasons, such as "NOT_SAFE WRITES_FAIL".
func (o operator) expect(want string, args ...string) *coordsvcv1.OkToStopResponse {
	o.t.Helper()
	var resp coordsvcv1.OkToStopResponse
	var got string
	o.await(func() bool {
		o.read(&resp, append([]string{"ok-to-stop"}, args...)...)
		words := []string{resp.GetVerdict().String()}
		for _, reason := range resp.GetReasons() {
			words = append(words, reason.GetName())
		}
		got = strings.Join(words, " ")
		return got == want
	})
	require.Equal(o.t, want, got, "%v: %s %s", args, resp.GetMessage(), resp.GetNotSeen())
	o.t.Log(resp.GetMessage(), resp.GetAdvice())
	return &resp
}
