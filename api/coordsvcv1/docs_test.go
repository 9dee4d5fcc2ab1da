package coordsvcv1_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExampleHasTheDocumentedServiceConfig(t *testing.T) {
	page, err := os.ReadFile("../../docs/grpc.md")
	require.NoError(t, err)
	require.JSONEq(t, regexp.MustCompile(`\{"methodConfig".*`).FindString(string(page)), serviceConfig)
}
