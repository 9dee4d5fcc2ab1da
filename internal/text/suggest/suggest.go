// Package suggest lists what the service can suggest to its callers. A text refers to a suggestion by its phrase, which
// names no flag and no command. An [Advice] carries both from the code that decides on the advice to the response.
package suggest

import (
	"fmt"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/english"
)

// A Suggestion is a change to the request, another question to ask, or a setting to change. The message Suggestion of the
// API documents the fields.
type Suggestion struct {
	Phrase  string   `json:"phrase"`
	RPC     string   `json:"rpc"`
	Field   string   `json:"field"`
	Setting string   `json:"setting"`
	Values  []string `json:"values"`
}

// These suggestions are the same in every response, except that the service fills in the value of Timeout.
var (
	Timeout              = Suggestion{Phrase: "a longer timeout", Field: "timeout"}
	NotStrict            = change("To proceed anyway, set strict to false.", "strict", "false")
	IgnoreQuorum         = change("an exception for the controller quorum", "ignore_quorum", "true")
	IgnorePartitionCount = change("an exception for the partition count", "ignore_partition_count", "true")
	IgnoreSomeTopics     = change("an exception for these topics", "ignore_topics")
	AsTransaction        = change("Ask about the transactional id instead.", "key_type", "TRANSACTION")
	AsGroup              = change("Ask about the group instead.", "key_type", "GROUP")
	UnnamedCluster       = change("an empty cluster name", "cluster", "")
	PlainLookup          = change("a plain lookup", "explain", "false")
	Explain              = change("a lookup with explain", "explain", "true")
	NotReadOnly          = change("repeat the lookup without read-only", "read_only", "false")
	ReadOnlySettingOff   = Suggestion{Phrase: "turn off lookup.read-only", Setting: "lookup.read-only", Values: []string{"false"}}
	HealthCheck          = Suggestion{Phrase: "the cluster's health check", RPC: "IsWhole"}
	BrokerOverview       = Suggestion{Phrase: "the broker overview", RPC: "ListBrokers"}
	OtherListener        = Suggestion{Phrase: "repeat this check with the client's bootstrap address", Setting: "kafka.brokers"}

	// These suggestions have no phrase, so a client shows them below the advice.
	ThenCheckHealth      = Suggestion{RPC: "IsWhole"}
	ThenListTransactions = Suggestion{RPC: "ListKeys", Field: "key_type", Values: []string{"TRANSACTION"}}
)

func change(phrase, field string, values ...string) Suggestion {
	return Suggestion{Phrase: phrase, Field: field, Values: values}
}

// IgnoreTopics suggests an exception for the given topics.
func IgnoreTopics(topics []string) Suggestion {
	quoted := strings.Fields(`"` + strings.Join(topics, `" "`) + `"`)
	return change("an exception for "+english.Form(len(topics), "topic ", "topics ")+english.And(quoted), "ignore_topics", topics...)
}

// IgnoreBrokers suggests an exception for the given brokers.
func IgnoreBrokers(nodes []int32) Suggestion {
	s := change("an exception for "+english.Brokers(nodes), "ignore_brokers")
	for _, node := range nodes {
		s.Values = append(s.Values, fmt.Sprint(node))
	}
	return s
}

// PartitionsOf suggests listing the partitions of a broker.
func PartitionsOf(node int32) Suggestion {
	return Suggestion{Phrase: fmt.Sprintf("list broker %d's partitions", node), RPC: "ListPartitions", Field: "node_ids", Values: []string{fmt.Sprint(node)}}
}

// AddressMap suggests a value for the setting kafka.address-map. The value is also the phrase.
func AddressMap(value string) Suggestion {
	return Suggestion{Phrase: value, Setting: "kafka.address-map", Values: strings.Split(value, ",")}
}
