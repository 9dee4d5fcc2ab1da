// Package suggestions converts suggestions to the messages of the API, and lets a client put its own words in place of their
// phrases. Package suggest says what can be suggested.
package suggestions

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
)

// MetadataKey is the key of an error's suggestions in its ErrorInfo. They are JSON there, and not a detail of their own,
// because protobuf's JSON parsers reject a whole status if they don't know the type of one detail.
const MetadataKey = "suggestions"

// adviceFields are the fields that can refer to a suggestion. Others, such as message, may quote a user's key.
var adviceFields = []protoreflect.Name{"advice", "action", "cause", "effects", "headline", "not_seen", "problem", "warning", "warnings"}

// ToProto converts suggestions to the API's messages. longerTimeout is the value of [suggest.Timeout] for this call.
func ToProto(set suggest.Set, longerTimeout []string) (list []*coordsvcv1.Suggestion) {
	for _, s := range set {
		if s.Field == suggest.Timeout.Field {
			s.Values = longerTimeout
		}
		list = append(list, &coordsvcv1.Suggestion{Phrase: s.Phrase, Rpc: s.RPC, Field: s.Field, Setting: s.Setting, Values: s.Values})
	}
	return list
}

// Of returns all suggestions in a response.
func Of(resp proto.Message) (all []*coordsvcv1.Suggestion) {
	eachMessage(resp.ProtoReflect(), func(m protoreflect.Message) {
		if s, ok := m.Interface().(*coordsvcv1.Suggestion); ok {
			all = append(all, s)
		}
	})
	return all
}

// OfError returns the suggestions of a failed call.
func OfError(err error) (all []*coordsvcv1.Suggestion) {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			_ = json.Unmarshal([]byte(info.GetMetadata()[MetadataKey]), &all) // most errors have none
		}
	}
	return all
}

var quotedName = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"`)

// Replacer returns a function that puts a client's words in place of the suggestions' phrases. It leaves quoted names alone,
// because a user's key may contain a phrase.
func Replacer(list []*coordsvcv1.Suggestion, wordsFor func(*coordsvcv1.Suggestion) string) func(string) string {
	var pairs []string
	for _, s := range list {
		if s.GetPhrase() != "" && !slices.Contains(pairs, s.GetPhrase()) {
			pairs = append(pairs, s.GetPhrase(), wordsFor(s))
		}
	}

	return func(text string) string {
		all := slices.Clip(pairs)
		for _, name := range quotedName.FindAllString(text, -1) {
			all = append(all, name, name)
		}
		return strings.NewReplacer(all...).Replace(text)
	}
}

// Reword applies [Replacer] to the adviceFields of a response.
func Reword(resp proto.Message, wordsFor func(*coordsvcv1.Suggestion) string) {
	edit := Replacer(Of(resp), wordsFor)
	eachMessage(resp.ProtoReflect(), func(m protoreflect.Message) {
		for _, name := range adviceFields {
			switch field := m.Descriptor().Fields().ByName(name); {
			case field == nil || !m.Has(field):
			case field.IsList():
				for list, i := m.Get(field).List(), 0; i < list.Len(); i++ {
					list.Set(i, protoreflect.ValueOfString(edit(list.Get(i).String())))
				}
			default:
				m.Set(field, protoreflect.ValueOfString(edit(m.Get(field).String())))
			}
		}
	})
}

// eachMessage visits m and the messages in it, except for the keys and members, which are many and have no advice.
func eachMessage(m protoreflect.Message, visit func(protoreflect.Message)) {
	visit(m)
	for field, value := range m.Range {
		switch {
		case field.Message() == nil || field.Name() == "keys" || field.Name() == "description":
		case field.IsList():
			for i := range value.List().Len() {
				eachMessage(value.List().Get(i).Message(), visit)
			}
		default:
			eachMessage(value.Message(), visit)
		}
	}
}
