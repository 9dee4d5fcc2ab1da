package suggestions_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/suggestions"
	"github.com/coordsvc/coordsvc/internal/text/suggest"
)

func TestPhraseInAQuotedKeyIsNotReworded(t *testing.T) {
	for _, s := range []suggest.Suggestion{suggest.Timeout, suggest.NotStrict, suggest.IgnoreTopics([]string{"a", "b"})} {
		for _, key := range []string{s.Phrase, "for " + s.Phrase + " only", `"` + s.Phrase, `\` + s.Phrase + `\`} {
			grant := "Grant DESCRIBE on GROUP " + strconv.Quote(key) + " to coordsvc."
			both := &coordsvcv1.Explanation{Advice: grant + " Use " + s.Phrase + ". " + grant, Suggestions: []*coordsvcv1.Suggestion{{Phrase: s.Phrase}}}
			suggestions.Reword(both, func(*coordsvcv1.Suggestion) string { return "--flag" })
			require.Equal(t, grant+" Use --flag. "+grant, both.GetAdvice())
		}
	}
}
