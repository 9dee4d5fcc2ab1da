package main

import (
	"regexp"
	"slices"
	"strings"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/suggestions"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
)

// This file checks that the texts of a response and its suggestions agree.

// exampleSuggestions has one suggestion for each variable and constructor of package suggest, by its name.
var exampleSuggestions = map[string]suggest.Suggestion{
	"Timeout":              suggest.Timeout,
	"NotStrict":            suggest.NotStrict,
	"IgnoreQuorum":         suggest.IgnoreQuorum,
	"IgnorePartitionCount": suggest.IgnorePartitionCount,
	"IgnoreSomeTopics":     suggest.IgnoreSomeTopics,
	"AsTransaction":        suggest.AsTransaction,
	"AsGroup":              suggest.AsGroup,
	"UnnamedCluster":       suggest.UnnamedCluster,
	"PlainLookup":          suggest.PlainLookup,
	"Explain":              suggest.Explain,
	"NotReadOnly":          suggest.NotReadOnly,
	"ReadOnlySettingOff":   suggest.ReadOnlySettingOff,
	"HealthCheck":          suggest.HealthCheck,
	"BrokerOverview":       suggest.BrokerOverview,
	"OtherListener":        suggest.OtherListener,
	"ThenCheckHealth":      suggest.ThenCheckHealth,
	"ThenListTransactions": suggest.ThenListTransactions,
	"AddressMap":           suggest.AddressMap("kafka-1:9092=localhost:19092"),
	"IgnoreTopics":         suggest.IgnoreTopics([]string{"-a", "b"}),
	"IgnoreBrokers":        suggest.IgnoreBrokers([]int32{1, 2}),
	"PartitionsOf":         suggest.PartitionsOf(2),
}

// variablePhrase matches the words around the values in the phrases that have values.
var variablePhrase = regexp.MustCompile(`an exception for (topic|broker)|list broker \d+'s partitions|set kafka.address-map: .`)

// mismatchesOf describes each phrase in a response that lacks its suggestion, and each suggestion whose phrase is in no text.
func mismatchesOf(resp proto.Message) (problems []string) {
	explained := map[string]bool{}
	walkMessage(resp, func(value any) {
		switch m := value.(type) {
		case *coordsvcv1.LookupError:
			if !explained[m.GetReason()] { // only the first error for each reason has suggestions
				problems = append(problems, phraseMismatches(m.GetMessage(), m.GetSuggestions())...)
			}
			explained[m.GetReason()] = true
		case suggestionHolder:
			problems = append(problems, phraseMismatches(stringsIn(m), m.GetSuggestions())...)
		}
	})
	return problems
}

// mismatchesOfError is like [mismatchesOf] for the status of a failed call.
func mismatchesOfError(err error) []string {
	return phraseMismatches(status.Convert(err).Message(), suggestions.OfError(err))
}

type suggestionHolder interface {
	proto.Message
	GetSuggestions() []*coordsvcv1.Suggestion
}

func phraseMismatches(text string, list []*coordsvcv1.Suggestion) (problems []string) {
	for _, s := range list {
		if !strings.Contains(text, s.GetPhrase()) {
			problems = append(problems, "no text has the phrase of the suggestion "+s.String())
		}
	}

	// Remove the longest phrases first, because one address map can be the beginning of another.
	list = slices.SortedFunc(slices.Values(list), func(a, b *coordsvcv1.Suggestion) int { return len(b.GetPhrase()) - len(a.GetPhrase()) })
	rest := suggestions.Replacer(list, func(*coordsvcv1.Suggestion) string { return "\n" })(text)
	for line := range strings.Lines(rest) {
		isLeft := variablePhrase.MatchString(line)
		for _, s := range exampleSuggestions {
			isLeft = isLeft || s.Phrase != "" && strings.Contains(line, s.Phrase)
		}
		if isLeft {
			problems = append(problems, "a phrase has no suggestion in: "+line)
		}
	}
	return problems
}

// stringsIn returns the strings in m, one per line, except for those in its suggestions.
func stringsIn(m proto.Message) string {
	var texts strings.Builder
	walkMessage(m, func(value any) {
		if text, ok := value.(string); ok {
			texts.WriteString(text + "\n")
		}
	})
	return texts.String()
}

// walkMessage visits root and the messages and strings in it, except for the suggestions.
func walkMessage(root proto.Message, visit func(value any)) {
	_ = protorange.Range(root.ProtoReflect(), func(path protopath.Values) error { // it fails only if this function does
		isInSuggestions := slices.ContainsFunc(path.Path, func(step protopath.Step) bool {
			return step.Kind() == protopath.FieldAccessStep && step.FieldDescriptor().Name() == "suggestions"
		})
		if isInSuggestions {
			return nil
		}

		value := path.Index(-1).Value.Interface()
		if m, ok := value.(protoreflect.Message); ok {
			value = m.Interface()
		}
		visit(value)
		return nil
	})
}
