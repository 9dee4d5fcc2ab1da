package service

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// These tests cover servers that implement the Kafka protocol, but behave differently from Apache Kafka.

// withoutAPIs removes APIs from a response to ApiVersions.
func withoutAPIs(resp kafkawire.Response, keys ...kafkawire.APIKey) {
	if offered, ok := resp.(*kafkawire.APIVersionsResponse); ok {
		offered.APIs = slices.DeleteFunc(offered.APIs, func(api kafkawire.APIVersionRange) bool { return slices.Contains(keys, api.Key) })
	}
}

func TestAdviceHasNoACLCommandIfBrokersDoNotSupportDescribeACLs(t *testing.T) {
	for name, missing := range map[string][]kafkawire.APIKey{"with the API": nil, "without the API": {kafkawire.APIKeyDescribeACLs}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				s := serviceOfLayout(t, democluster.Layout{Brokers: 3, Groups: []string{"orders"}, Alter: func(_ int32, resp kafkawire.Response) {
					withoutAPIs(resp, missing...)
					switch r := resp.(type) {
					case *kafkawire.MetadataResponse:
						r.ClusterOperations = 0
					case *kafkawire.OffsetFetchResponse:
						r.ErrorCode = kafkawire.ErrGroupAuthorizationFailed
					}
				}})
				hasAPI := missing == nil
				denied := explainAll(t, s, coordsvcv1.KeyType_GROUP, "orders")[0]
				require.Contains(t, denied.GetAdvice(), `DESCRIBE on GROUP "orders"`, "the advice names the permission, because the broker has denied the request")
				require.Equal(t, hasAPI, strings.Contains(denied.String(), "kafka-acls.sh"), denied)

				keys, err := s.ListKeys(t.Context(), new(coordsvcv1.ListKeysRequest))
				require.NoError(t, err)
				for _, text := range []string{"kafka-acls.sh", "DESCRIBE on CLUSTER", "ACLs may hide", "allow.everyone"} {
					require.Equal(t, hasAPI, strings.Contains(keys.String(), text), "%s in %s", text, keys)
				}

				brokers, err := s.ListBrokers(t.Context(), new(coordsvcv1.ListBrokersRequest))
				require.NoError(t, err)
				require.Equal(t, hasAPI, len(brokers.GetGrantCommand()) > 0)
			})
		})
	}
}

func TestAdviceDoesNotAskForAnACLThatIsAlreadyGranted(t *testing.T) {
	const describeAndConfigs = kafkawire.ACLOperationDescribe | 1<<10
	for name, granted := range map[string]kafkawire.ACLOperations{"granted": describeAndConfigs, "not granted": 0} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				topics := []democluster.Topic{{Name: "orders", Replicas: []int32{1, 2, 3}, Lagging: []int32{3}, MinInSync: 2}}
				s := serviceOfLayout(t, democluster.Layout{Brokers: 3, Topics: topics, Alter: func(_ int32, resp kafkawire.Response) {
					switch r := resp.(type) {
					case *kafkawire.MetadataResponse:
						r.ClusterOperations = granted
					case *kafkawire.DescribeACLsResponse:
						r.ErrorCode = kafkawire.ErrNone
					case *kafkawire.DescribeLogDirsResponse:
						r.Dirs = nil
					case *kafkawire.ListGroupsResponse:
						r.ErrorCode = kafkawire.ErrClusterAuthorizationFailed
					case *kafkawire.ListPartitionReassignmentsResponse:
						r.ErrorCode = kafkawire.ErrClusterAuthorizationFailed
					case *kafkawire.OffsetFetchResponse: // otherwise coordsvc could verify a broker's id by asking it about groups
						r.ErrorCode = kafkawire.ErrGroupAuthorizationFailed
					case *kafkawire.DescribeConfigsResponse:
						if r.Resources[0].Type == kafkawire.ConfigResourceBroker {
							r.Resources[0].ErrorCode = kafkawire.ErrClusterAuthorizationFailed
						}
					}
				}})
				verdict, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: []int32{2}})
				require.NoError(t, err)
				notSeen := strings.Join(verdict.GetNotSeen(), "\n")
				for _, action := range []string{"list its groups", "list its log directories", "list reassignments"} {
					require.Equal(t, granted != 0, strings.Contains(notSeen, "the broker denied the request to "+action+", although coordsvc has DESCRIBE on CLUSTER"), notSeen)
				}
				require.Equal(t, granted == 0, strings.Contains(notSeen, "grant coordsvc DESCRIBE on CLUSTER"), notSeen)

				brokers, err := s.ListBrokers(t.Context(), new(coordsvcv1.ListBrokersRequest))
				require.NoError(t, err)
				require.Equal(t, granted == 0, strings.Contains(brokers.String(), "grant coordsvc DESCRIBE_CONFIGS on CLUSTER"), brokers)
			})
		})
	}
}

func TestOkToStopReportsWhichUnsupportedAPIPreventedACheck(t *testing.T) {
	simulate(t, func(t *testing.T) {
		for _, api := range []kafkawire.APIKey{kafkawire.APIKeyListGroups, kafkawire.APIKeyListTransactions, kafkawire.APIKeyDescribeConfigs, kafkawire.APIKeyDescribeLogDirs} {
			s := serviceOfLayout(t, democluster.Layout{Brokers: 3, Alter: func(_ int32, resp kafkawire.Response) {
				withoutAPIs(resp, api, kafkawire.APIKeyDescribeACLs)
			}})
			verdict, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: []int32{2}})
			require.NoError(t, err)
			require.Contains(t, strings.Join(verdict.GetNotSeen(), "\n"), ": the broker doesn't support "+api.String())
			require.NotRegexp(t, `(?i)release|before \d`, verdict.String())
		}
	})
}

func TestMissingTopicIsNotBlamedOnACLsIfTheClusterDoesNotSupportACLs(t *testing.T) {
	simulate(t, func(t *testing.T) {
		s := serviceOfLayout(t, democluster.Layout{Brokers: 3, Unused: true, Alter: func(_ int32, resp kafkawire.Response) {
			withoutAPIs(resp, kafkawire.APIKeyDescribeACLs, kafkawire.APIKeyDescribeLogDirs, kafkawire.APIKeyMetadata)
			if offered, ok := resp.(*kafkawire.APIVersionsResponse); ok {
				offered.APIs = append(offered.APIs, kafkawire.APIVersionRange{Key: kafkawire.APIKeyMetadata, Max: 9})
			}
		}})
		require.Equal(t, "TOPIC_MISSING", explainAll(t, s, coordsvcv1.KeyType_GROUP, "orders")[0].GetFinding())
		verdict, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: []int32{2}})
		require.NoError(t, err)
		require.NotRegexp(t, `(?i)grant|\bACLs? (may )?hide`, verdict.String())
	})
}

// If a broker sends an invalid response or throttles coordsvc, OkToStop can't finish its check. But the broker did
// respond, so the result must not call it unresponsive.
func TestInvalidOrThrottledResponseDoesNotMarkTheBrokerUnresponsive(t *testing.T) {
	invalid := func(r *kafkatest.Request) { r.ReplyAs(r.CorrelationID, 0, new(kafkawire.SaslHandshakeResponse)) }
	throttles := func(r *kafkatest.Request) {
		r.Reply(&kafkawire.OffsetFetchResponse{GroupID: "orders", ThrottleMillis: 30_000})
		r.Conn.Sleep(30 * time.Second)
	}

	for name, c := range map[string]struct {
		api     kafkawire.APIKey
		handler kafkatest.Handler
		want    string
	}{
		"invalid probe":  {kafkawire.APIKeyOffsetFetch, invalid, "cannot decode"},
		"invalid list":   {kafkawire.APIKeyListGroups, invalid, "cannot decode"},
		"invalid quorum": {kafkawire.APIKeyDescribeQuorum, invalid, "cannot decode"},
		"quota":          {kafkawire.APIKeyOffsetFetch, throttles, "quota"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Minute) // lets broker requests that outlive their calls finish
				s := startTrio(t, trioState{replicas: [][]int32{{1, 2, 3}, {1, 2, 3}}}, c.api)
				s.finder = NewFinder(s.cluster, FinderConfig{})
				defer s.finder.Close(t.Context())
				for _, stub := range s.stubs {
					stub.SetCoordinator(func(kafkawire.KeyType, string) kafkawire.Coordinator {
						return kafkatest.CoordinatorAt(s.stubs[0].Broker())
					})
					stub.On(c.api, c.handler)
				}

				verdict, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: []int32{2}, IgnoreTopics: []string{"*"}})
				require.NoError(t, err)
				require.Contains(t, verdict.GetMessage(), "could not check")
				require.Contains(t, strings.Join(verdict.GetNotSeen(), "\n"), c.want)
				require.NotRegexp(t, `no response|not respond|LEADER_SILENT`, verdict.String())
				if name == "invalid probe" {
					require.Contains(t, explainAll(t, s.CoordinatorService, coordsvcv1.KeyType_GROUP, "orders")[0].GetMessage(), "but coordsvc could not check any further: kafkawire: cannot decode")
				}
			})
		})
	}
}
