package present

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/service/internal/inspect"
)

func TestGapsAreListedOnce(t *testing.T) {
	gap := inspect.Gap{Fact: "topics", Cause: inspect.DescribeTopics}
	gaps, notSeen := (&Presenter{Server: "kafka:9092"}).Gaps([]inspect.Gap{gap, {Fact: "more topics", Cause: gap.Cause}, gap})
	require.Len(t, gaps, 2)
	require.Len(t, notSeen, 2)
}

func TestCommandNamesSingleTopicsUnlessKafkaHasDeniedAllOfThem(t *testing.T) {
	const grant = "kafka-acls.sh --bootstrap-server kafka:9092 --add --allow-principal User:coordsvc --operation Describe "
	lacks := func(kind inspect.GapKind, operation, topic string) inspect.Gap {
		acl := inspect.ACL{Operation: operation, ResourceType: "TOPIC", ResourceName: topic}
		return inspect.Gap{Kind: kind, Fact: acl.Permission(false), Cause: inspect.Cause{MissingACL: acl}}
	}
	commands := func(gaps ...inspect.Gap) (list []string) {
		converted, _ := (&Presenter{Server: "kafka:9092"}).Gaps(gaps)
		for _, gap := range converted {
			list = append(list, gap.GetCommand())
		}
		return list
	}
	one, untested := lacks(inspect.GapTopics, "DESCRIBE", "a"), lacks(inspect.GapPermission, "DESCRIBE_CONFIGS", "*")
	all := grant + "--operation DescribeConfigs --topic '*'"

	require.Equal(t, []string{grant + "--topic a", all}, commands(one, untested))
	require.Equal(t, []string{all, all, all}, commands(one, lacks(inspect.GapTopics, "DESCRIBE", "*"), untested))
}
