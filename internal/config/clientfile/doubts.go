package clientfile

import (
	"regexp"
	"strings"

	"github.com/coordsvc/coordsvc/internal/text/spelling"
)

var (
	commentAtEnd = regexp.MustCompile(`\s#(\s|$)`)
	nextSetting  = regexp.MustCompile(`(bootstrap\.servers|client\.id|security\.protocol|(sasl|ssl)\.[a-z.]+)\s*=`)
)

// doubtAbout returns the text of a warning if an entry's value looks like a mistake, and otherwise "". Such a value is
// not an error, because Kafka's clients use it as it is, and so does coordsvc.
func doubtAbout(e entry) string {
	isPath := strings.HasSuffix(e.key, ".location")
	switch {
	case e.key == jaasConfig && !e.lostBackslash: // its options are checked one by one
		return ""
	case e.lostBackslash && isPath:
		return "the path has lost its backslashes; write / in their place"
	case e.lostBackslash:
		return "the value has lost a backslash; write each backslash twice, and four times inside " + jaasConfig + ", or / in a path"
	case nextSetting.MatchString(e.value):
		return "the value contains another setting; check the line breaks, and the backslashes at the ends of lines"
	case commentAtEnd.MatchString(e.value) && !strings.HasPrefix(e.key, optionPrefix) && !strings.Contains(e.value, "-----"):
		return "the text after # is part of the value; put a comment on its own line"
	case isPath:
		return spelling.PathDoubt(e.value)
	case reference.MatchString(e.value):
		return "the value looks like a placeholder, but coordsvc uses it as written, because config.providers has no class for it"
	default:
		return spelling.Doubt(e.value)
	}
}
