package rpc

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/code"

	"github.com/coordsvc/coordsvc/internal/text/english"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/service"
)

var update = flag.Bool("update", false, "write the generated documents")

func TestErrorDocsAreUpToDate(t *testing.T) {
	const path = "../../docs/errors.md"
	want := errorDocs(t)
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
	}
	have, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, want, string(have), "docs/errors.md is out of date: run make generate")
}

// errorDocs generates the text of docs/errors.md from the template testdata/errors.md. It inserts the table of all error
// reasons, and adds a description and a fix to the section of each reason.
func errorDocs(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("testdata/errors.md")
	require.NoError(t, err)
	page := string(text)
	insert := func(after, added string) {
		require.Equal(t, 1, strings.Count(page, after), "testdata/errors.md needs one %q", strings.TrimSpace(after))
		page = strings.Replace(page, after, strings.TrimSuffix(after, tableOfReasons)+added, 1)
	}

	var table strings.Builder
	for _, c := range service.Contracts() {
		number := ""
		if c.Kafka {
			number = fmt.Sprint(int16(c.Code))
		}
		fmt.Fprintf(&table, "| [`%s`](#%s) | %s | %s | %s | %d |\n", c.Reason, strings.ToLower(string(c.Reason)), number, yesNo(c.Retriable), code.Code(codeOf(&c)), httpStatusOf(&c))
		insert(fmt.Sprintf("\n## %s\n", c.Reason), fmt.Sprintf("\n%s.\n\n**Fix:** %s.\n", sentence(c.Happened), sentence(c.Do)))
	}
	other := service.ContractOfCode(kafkawire.ErrUnknownTopicOrPartition)
	fmt.Fprintf(&table, "| any other Kafka error: its Kafka name, or `KAFKA_<code>` | the code | as in Kafka | %s | %d |\n", code.Code(codeOf(&other)), httpStatusOf(&other))
	insert(tableOfReasons, table.String())

	return strings.Replace(page, "\n\n", "\n\n<!-- Generated from service/reasons.go and service/rpc/testdata/errors.md by \"make generate\". Do not edit. -->\n\n", 1)
}

// tableOfReasons is the placeholder in testdata/errors.md that errorDocs replaces with the table of error reasons.
const tableOfReasons = "<!-- reasons -->\n"

func sentence(s string) string {
	return english.Capitalized(docFill(s))
}

func docFill(s string) string {
	return strings.NewReplacer("%[1]s", "the internal topic", "%[2]s", "`<key>`").Replace(s)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
