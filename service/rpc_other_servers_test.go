package service

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/democluster"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file has servers that speak Kafka's protocol, but have other habits.

// withoutAPIs removes APIs from a response to ApiVersions.
func withoutAPIs(resp kafkawire.Response, keys ...kafkawire.APIKey) {
	if offered, ok := resp.(*kafkawire.APIVersionsResponse); ok {
		offered.APIs = slices.DeleteFunc(offered.APIs, func(api kafkawire.APIVersionRange) bool { return slices.Contains(keys, api.Key) })
	}
}

func TestNoToolForACLsWithoutTheirAPI(t *testing.T) {
	for name, missing := range map[string][]kafkawire.APIKey{"with the API": nil, "without the API": {kafkawire.APIKeyDescribeACLs}} {
		t.Run(name, func(t *testing.T) {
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
			require.Contains(t, denied.GetAdvice(), `DESCRIBE on GROUP "orders"`, "the broker has denied it")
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
	}
}

func TestNoAdviceToGrantWhatMetadataShows(t *testing.T) {
	const describeAndConfigs = kafkawire.ACLOperationDescribe | 1<<10
	for name, granted := range map[string]kafkawire.ACLOperations{"granted": describeAndConfigs, "not granted": 0} {
		t.Run(name, func(t *testing.T) {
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
				case *kafkawire.OffsetFetchResponse: // or the groups of a broker would identify it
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
				require.Equal(t, granted != 0, strings.Contains(notSeen, "the broker does not "+action+", although coordsvc has DESCRIBE on CLUSTER"), notSeen)
			}
			require.Equal(t, granted == 0, strings.Contains(notSeen, "grant coordsvc DESCRIBE on CLUSTER"), notSeen)

			brokers, err := s.ListBrokers(t.Context(), new(coordsvcv1.ListBrokersRequest))
			require.NoError(t, err)
			require.Equal(t, granted == 0, strings.Contains(brokers.String(), "grant coordsvc DESCRIBE_CONFIGS on CLUSTER"), brokers)
		})
	}
}

func TestGapsNameTheMissingAPI(t *testing.T) {
	for _, api := range []kafkawire.APIKey{kafkawire.APIKeyListGroups, kafkawire.APIKeyListTransactions, kafkawire.APIKeyDescribeConfigs, kafkawire.APIKeyDescribeLogDirs} {
		s := serviceOfLayout(t, democluster.Layout{Brokers: 3, Alter: func(_ int32, resp kafkawire.Response) {
			withoutAPIs(resp, api, kafkawire.APIKeyDescribeACLs)
		}})
		verdict, err := s.OkToStop(t.Context(), &coordsvcv1.OkToStopRequest{NodeIds: []int32{2}})
		require.NoError(t, err)
		require.Contains(t, strings.Join(verdict.GetNotSeen(), "\n"), ": the broker does not offer "+api.String())
		require.NotRegexp(t, `(?i)release|before \d`, verdict.String())
	}
}
