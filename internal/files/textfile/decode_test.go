package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// inAllEncodings returns the text in several encodings and with several line endings, keyed by a description. The tests
// recognize the unsupported encodings by a word in that description: "without" for UTF-16 without a BOM, "32" for UTF-32.
func inAllEncodings(t *testing.T, text string) map[string][]byte {
	t.Helper()
	encode := func(endian unicode.Endianness, mark unicode.BOMPolicy) []byte {
		content, err := unicode.UTF16(endian, mark).NewEncoder().Bytes([]byte(text))
		require.NoError(t, err)
		return content
	}
	wide, err := utf32.UTF32(utf32.LittleEndian, utf32.UseBOM).NewEncoder().Bytes([]byte(text))
	require.NoError(t, err)
	return map[string][]byte{
		"UTF-8":                     []byte(text),
		"UTF-8 with a mark":         []byte("\xef\xbb\xbf" + text),
		"UTF-16 of Windows":         encode(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16 in big endian":      encode(unicode.BigEndian, unicode.UseBOM),
		"UTF-16 without a mark":     encode(unicode.LittleEndian, unicode.IgnoreBOM),
		"UTF-16BE without a mark":   encode(unicode.BigEndian, unicode.IgnoreBOM),
		"UTF-32 with a mark":        wide,
		"with a line end":           []byte(text + "\n"),
		"with line ends of Windows": []byte(text + "\r\n\r\n"),
	}
}

func TestTextFileMustBeUTF8OrElseUTF16WithAByteOrderMark(t *testing.T) {
	const text = " Schlüssel 1 \r\n😀 2"
	for name, content := range inAllEncodings(t, text) {
		got, err := Decode(content)
		if strings.Contains(name, "without") || strings.Contains(name, "32") {
			continue // these come out with NUL bytes, which the parser of each format refuses
		}
		require.NoError(t, err, name)
		require.Equal(t, text, got, name)
	}

	for content, want := range map[string]string{
		"":                         "",
		"\xff\xfe":                 "",
		"\xef\xbb\xbf":             "",
		"a":                        "a",
		"a\x00bcdefgh":             "a\x00bcdefgh", // Kafka allows a NUL byte in a group id, so this must not be taken for UTF-16
		"\xef\xbb\xbf\xef\xbb\xbf": "\ufeff",
		"M\ufffdnchen":             "M\ufffdnchen", // a replacement character that another program wrote is valid UTF-8
	} {
		got, err := Decode([]byte(content))
		require.NoError(t, err, "%q", content)
		require.Equal(t, want, got, "%q", content)
	}

	for content, says := range map[string]string{
		"one\nM\xfcnchen":                      "line 2 contains a character that is not UTF-8", // Latin-1
		"\xef\xbb\xbf\xfc":                     "line 1 ",
		strings.Repeat("a\n", 10_000) + "\xfc": "line 10001 ",
	} {
		_, err := Decode([]byte(content))
		require.ErrorContains(t, err, says, "%q", content)
	}
}

func TestTextStreamIsConvertedToUTF8(t *testing.T) {
	text := strings.Repeat("group-ä😀\n", 5000)
	for name, content := range inAllEncodings(t, text) {
		if strings.Contains(name, "without") || strings.Contains(name, "32") {
			continue
		}
		got, err := io.ReadAll(NewReader(iotest.HalfReader(strings.NewReader(string(content)))))
		require.NoError(t, err, name)
		require.Equal(t, strings.TrimRight(text, "\n"), strings.TrimRight(string(got), "\r\n"), name)
	}
	got, err := io.ReadAll(NewReader(strings.NewReader("a\xfc\n")))
	require.NoError(t, err)
	require.Equal(t, "a\xfc\n", string(got), "NewReader must pass invalid UTF-8 through unchanged")
}

func TestSecretFileMustContainExactlyOneLineOfText(t *testing.T) {
	for name, content := range inAllEncodings(t, " hunter2 ") {
		got, err := Secret(content)
		if strings.Contains(name, "without") || strings.Contains(name, "32") {
			require.ErrorContains(t, err, "save it as UTF-8", name)
			require.NotContains(t, err.Error(), "hunter")
			continue
		}
		require.NoError(t, err, name)
		require.Equal(t, " hunter2 ", got, name)
	}

	for content, says := range map[string]string{
		"":                  "is empty",
		"\xef\xbb\xbf\r\n":  "is empty",
		"hunter2\nhunter3":  "more than one line",
		"hunter2\rhunter3":  "more than one line",
		"hunter2\x00hunter": "control character",
		"hunter2\x01hunter": "control character",
		"hunter2\xfc":       "not UTF-8",
	} {
		_, err := Secret([]byte(content))
		require.ErrorContains(t, err, says, "%q", content)
		require.NotContains(t, err.Error(), "hunter")
	}
}

func TestTokenFileMustBeOneNonEmptyLineAfterWhitespaceIsTrimmed(t *testing.T) {
	for name, content := range inAllEncodings(t, "\n hunter2 ") {
		if !strings.Contains(name, "without") && !strings.Contains(name, "32") {
			got, err := Token(content)
			require.NoError(t, err, name)
			require.Equal(t, "hunter2", got, name)
		}
	}
	_, err := Token([]byte(" \n"))
	require.EqualError(t, err, "it is empty")
	_, err = Token([]byte("hunter2\nhunter3"))
	require.ErrorContains(t, err, "more than one line")
}
