package present

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

func TestAdviceOmitsTheCommandIfTheACLToolWouldMisreadTheGroupName(t *testing.T) {
	team := Presenter{Secured: true, Server: "kafka-1:9093", Principal: "User:team"}
	advice, command := team.grant(inspect.KeyACL(kafkawire.KeyTypeTransaction, "pay"))
	require.Equal(t, `Grant DESCRIBE on TRANSACTIONAL_ID "pay" to User:team. In the command, admin.properties is a client config with admin permissions.`, advice)
	require.Equal(t, "kafka-acls.sh --bootstrap-server kafka-1:9093 --command-config admin.properties --add --allow-principal User:team --operation Describe --transactional-id pay", command)

	for _, name := range []string{"*", "orders ", "\torders", "", "a\x00b"} {
		advice, command = team.grant(inspect.KeyACL(kafkawire.KeyTypeGroup, name))
		require.Empty(t, command, "%q", name)
		require.Contains(t, advice, "would misread this name")
	}
}

func TestACLAdviceWarnsAboutTheExtraAccessThatTheACLGrants(t *testing.T) {
	anonymous := Presenter{Server: "kafka-1:9092", Principal: "User:ANONYMOUS"}
	advice, _ := anonymous.grant(inspect.KeyACL(kafkawire.KeyTypeShare, ""))
	require.Contains(t, advice, "act as a broker")
	require.Contains(t, advice, "every unauthenticated client")
}

func TestAdviceOnAmazonMSKNamesAnIAMActionInsteadOfAnACL(t *testing.T) {
	msk := Presenter{IAM: true, Server: "b-1:9098"}
	advice, command := msk.grant(inspect.KeyACL(kafkawire.KeyTypeGroup, "orders"))
	require.Equal(t, `Allow coordsvc's IAM identity kafka-cluster:DescribeGroup on GROUP "orders".`, advice)
	require.Empty(t, command)

	gaps, notSeen := msk.Gaps([]inspect.Gap{{Fact: "topics", Cause: inspect.DescribeTopics}})
	require.Equal(t, []string{"topics: grant coordsvc kafka-cluster:DescribeTopic on TOPIC *"}, notSeen)
	require.Empty(t, gaps[0].GetCommand())
}
