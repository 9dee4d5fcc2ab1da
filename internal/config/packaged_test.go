package config

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The settings file that the Linux packages install must be up to date. It lists every setting once, commented out, with
// its default value if it has one.
func TestPackagedFileDocumentation(t *testing.T) {
	const path = "../../deploy/packages/coordsvc.yaml"
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(PackagedFile()), 0o644))
	}
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.True(t, PackagedFile() == string(text), "%s is out of date: run make generate", path)

	t.Run("the unedited file sets nothing", func(t *testing.T) {
		loaded, err := Load(Sources{File: path, Require: []string{"kafka.brokers"}})
		require.ErrorContains(t, err, "kafka.brokers: must be set")
		for _, entry := range loaded.Entries() {
			require.Equal(t, SourceDefault, entry.Origin.Source, entry.Path)
		}
	})

	// In a commented-out setting, the name directly follows the #. An ordinary comment has a space there.
	setting := regexp.MustCompile(`(?m)^( *)#([a-z])`)
	require.Len(t, setting.FindAllString(PackagedFile(), -1), len(table))

	for s := range All() {
		t.Run(s.Path, func(t *testing.T) {
			name := s.Path[strings.LastIndexByte(s.Path, '.')+1:]
			given := 0
			for _, line := range regexp.MustCompile(`(?m)^ *#`+name+`: .*$`).FindAllStringIndex(PackagedFile(), -1) {
				text := PackagedFile()[:line[0]] + setting.ReplaceAllString(PackagedFile()[line[0]:line[1]], "$1$2") + PackagedFile()[line[1]:]
				loaded, err := Load(Sources{File: writeFile(t, text)})
				if loaded.Origin(s.Path).Source != SourceFile {
					continue // this line is a setting with the same name in another section
				}
				given++
				// Uncommenting a default value must change nothing. Settings without a default are skipped, because some are
				// invalid on their own. For example, kafka.tls.key-file needs kafka.tls.cert-file.
				if s.Default != "" {
					require.NoError(t, err)
					require.Equal(t, defaults(t), loaded.Settings, "the commented-out value must be the default")
				}
			}
			require.Equal(t, 1, given, "the file must list the setting once, in the right section, with a valid value")
		})
	}
}
