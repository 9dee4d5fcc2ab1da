package pemfile

import (
	"bytes"
	"slices"
	"strings"
)

// formatHint returns a suffix for the error about a file without the expected PEM block. The suffix says what the file
// seems to be instead, such as a Java keystore. If it doesn't recognize the format, formatHint returns "".
func formatHint(content []byte) string {
	start := bytes.TrimSpace(content)
	if len(start) == 0 {
		return "; it is empty"
	}
	for _, form := range []struct{ prefix, text string }{
		{"\xfe\xed\xfe\xed", "; it is a Java keystore (JKS), export it as PEM: keytool -exportcert -rfc -alias NAME -keystore FILE"},
		{"LS0tLS1CRUdJTi", "; it is PEM in base64, as in a Kubernetes Secret, decode it: base64 -d FILE"},
		{"MII", "; the BEGIN and END lines around the base64 text are missing"},
	} {
		if bytes.HasPrefix(start, []byte(form.prefix)) {
			return form.text
		}
	}
	return ""
}

// listLabels returns a suffix such as ", only CERTIFICATE" for an error about a file without the expected kind of PEM
// block. The suffix names the kinds of blocks that the file does contain.
func listLabels(blocks []block) string {
	const maxShown = 5
	var labels []string
	for _, b := range blocks {
		if len(labels) < maxShown && !slices.Contains(labels, b.label) {
			labels = append(labels, b.label)
		}
	}
	if len(labels) == 0 {
		return ""
	}
	return ", only " + strings.Join(labels, ", ")
}
