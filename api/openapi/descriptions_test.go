package openapi

import (
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/stretchr/testify/require"
)

func TestEveryRouteHasASummaryAndParameterDescriptions(t *testing.T) {
	document, err := openapi3.NewLoader().LoadFromFile("openapi3.json")
	require.NoError(t, err)

	for path, item := range document.Paths.Map() {
		for _, route := range item.Operations() {
			require.Regexp(t, `^.{20,80}$`, route.Summary, "the summary of %s must be one line", path)

			for _, parameter := range route.Parameters {
				require.NotEmpty(t, parameter.Value.Description, "%s of %s", parameter.Value.Name, path)
				require.NotRegexp(t, `\wRequest\b`, parameter.Value.Description, "a description must not name a request message, which OpenAPI doesn't show")
			}
		}
	}
}
