package openapi

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"testing"

	"github.com/getkin/kin-openapi/openapi2"
	"github.com/getkin/kin-openapi/openapi2conv"
	"github.com/getkin/kin-openapi/openapi3"
	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write openapi3.json")

// openapi3.json must be valid, and must equal the result of converting the OpenAPI 2 document. -update regenerates the
// file.
func TestOpenAPI3DocsAreValidAndUpToDate(t *testing.T) {
	var v2 openapi2.T
	require.NoError(t, json.Unmarshal(JSON, &v2))
	v3, err := openapi2conv.ToV3(&v2)
	require.NoError(t, err)
	useFeaturesOfOpenAPI3(v3)
	text, err := json.MarshalIndent(v3, "", "  ")
	require.NoError(t, err)
	text = append(text, '\n')
	if *update {
		require.NoError(t, os.WriteFile("openapi3.json", text, 0o644))
	}
	committed, err := os.ReadFile("openapi3.json")
	require.NoError(t, err)
	require.True(t, bytes.Equal(text, committed), "openapi3.json is not up to date: run make generate")

	document, err := openapi3.NewLoader().LoadFromData(committed)
	require.NoError(t, err)
	require.NoError(t, document.Validate(t.Context()))
	require.Len(t, document.Paths.Map(), len(v2.Paths))
}

// useFeaturesOfOpenAPI3 edits a document that was converted from OpenAPI 2. OpenAPI 2 has no syntax for bearer tokens or
// parameter examples, so the document still has workarounds for both. This function replaces them with OpenAPI 3's syntax.
func useFeaturesOfOpenAPI3(document *openapi3.T) {
	document.Components.SecuritySchemes["bearer"].Value = openapi3.NewSecurityScheme().WithType("http").WithScheme("bearer").
		WithDescription("A token, if the installation requires one.")
	for _, path := range document.Paths.Map() {
		for _, operation := range path.Operations() {
			for _, parameter := range operation.Parameters {
				if example, ok := parameter.Value.Extensions["x-example"]; ok {
					parameter.Value.Example = example
					delete(parameter.Value.Extensions, "x-example")
				}
			}
		}
	}
}
