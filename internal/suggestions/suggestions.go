// Package suggestions adds suggestions to the responses and errors of the API, and lets a client put its own words in
// place of their phrases. Package suggest says what can be suggested.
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

type holder interface {
	GetSuggestions() []*coordsvcv1.Suggestion
}

// In returns the candidates that the text refers to, each only once.
func In(text string, candidates []suggest.Suggestion) (found []*coordsvcv1.Suggestion) {
	for _, c := range candidates {
		isMentioned := strings.Contains(text, c.Phrase) && replace(text, c.Phrase, "") != text
		if isMentioned && !slices.ContainsFunc(found, hasPhrase(c.Phrase)) {
			found = append(found, &coordsvcv1.Suggestion{Phrase: c.Phrase, Rpc: c.RPC, Field: c.Field, Setting: c.Setting, Values: c.Values})
		}
	}
	slices.SortFunc(found, byPhrase)
	return found
}

func byPhrase(a, b *coordsvcv1.Suggestion) int { return strings.Compare(a.GetPhrase(), b.GetPhrase()) }

func hasPhrase(phrase string) func(*coordsvcv1.Suggestion) bool {
	return func(s *coordsvcv1.Suggestion) bool { return s.GetPhrase() == phrase }
}

// Attach gives each message in resp that has the field suggestions the candidates that its texts refer to.
func Attach(resp proto.Message, candidates []suggest.Suggestion) {
	eachHolder(resp.ProtoReflect(), func(m protoreflect.Message, attached []*coordsvcv1.Suggestion) {
		var texts strings.Builder
		editAdvice(m, func(text string) string {
			texts.WriteString(text + "\n")
			return text
		})
		all := slices.Clone(attached)
		for _, s := range slices.Concat(In(texts.String(), candidates), Of(m.Interface())) {
			if !slices.ContainsFunc(all, hasPhrase(s.GetPhrase())) {
				all = append(all, s)
			}
		}
		slices.SortFunc(all, byPhrase)

		list := m.Mutable(m.Descriptor().Fields().ByName("suggestions")).List()
		list.Truncate(0)
		for _, s := range all {
			list.Append(protoreflect.ValueOfMessage(s.ProtoReflect()))
		}
	})
}

// AttachToErrors is [Attach] for the keys that have failed. Thousands of keys can fail for one reason, so only the first
// error for each reason gets suggestions.
func AttachToErrors(results []*coordsvcv1.CoordinatorResult, candidates []suggest.Suggestion) {
	seen := map[string]bool{}
	for _, result := range results {
		if e := result.GetError(); e != nil && !seen[e.GetReason()] {
			seen[e.GetReason()] = true
			e.Suggestions = In(e.GetMessage(), candidates)
		}
	}
}

// Of returns all suggestions in a response.
func Of(resp proto.Message) (all []*coordsvcv1.Suggestion) {
	eachHolder(resp.ProtoReflect(), func(_ protoreflect.Message, list []*coordsvcv1.Suggestion) { all = append(all, list...) })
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

// Replacer returns a function that puts a client's words in place of the suggestions' phrases.
func Replacer(list []*coordsvcv1.Suggestion, wordsFor func(*coordsvcv1.Suggestion) string) func(string) string {
	var pairs []string
	for _, s := range list {
		if s.GetPhrase() != "" && !slices.Contains(pairs, s.GetPhrase()) {
			pairs = append(pairs, s.GetPhrase(), wordsFor(s))
		}
	}
	return func(text string) string { return replace(text, slices.Clip(pairs)...) }
}

var quotedName = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"`)

// replace works like [strings.Replacer], but leaves quoted names alone, because a user's key may contain a phrase.
func replace(text string, pairs ...string) string {
	for _, name := range quotedName.FindAllString(text, -1) {
		pairs = append(pairs, name, name)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// Reword applies [Replacer] to the texts of a response.
func Reword(resp proto.Message, wordsFor func(*coordsvcv1.Suggestion) string) {
	editAdvice(resp.ProtoReflect(), Replacer(Of(resp), wordsFor))
}

func eachHolder(root protoreflect.Message, visit func(protoreflect.Message, []*coordsvcv1.Suggestion)) {
	eachMessage(root, func(m protoreflect.Message) {
		if h, ok := m.Interface().(holder); ok {
			visit(m, h.GetSuggestions())
		}
	})
}

// editAdvice passes each text in the adviceFields through edit.
func editAdvice(root protoreflect.Message, edit func(string) string) {
	eachMessage(root, func(m protoreflect.Message) {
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
