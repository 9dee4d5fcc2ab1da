package test

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/api/openapi"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

// TestOpenAPISpecDescribesTimeoutsAndErrorsCorrectly compares the service with those parts of the OpenAPI document
// that generated clients enforce or depend on.
func TestOpenAPISpecDescribesTimeoutsAndErrorsCorrectly(t *testing.T) {
	t.Parallel()
	document, err := openapi3.NewLoader().LoadFromData(openapi.JSON3)
	require.NoError(t, err)
	schemas := document.Components.Schemas
	cluster, err := democluster.Start(democluster.Scene("staging"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	p := serve(t, cluster.Addrs())
	lookUp := func(t *testing.T, timeout string) (status int, body []byte) {
		address := "http://" + p.addresses["REST"] + "/v1/coordinator?key=orders&timeout=" + url.QueryEscape(timeout)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
		require.NoError(t, err)
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		defer resp.Body.Close()
		body, err = io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp.StatusCode, body
	}

	t.Run("the timeout pattern matches what the service accepts", func(t *testing.T) {
		pattern := regexp.MustCompile(schemas["v1FindCoordinatorsRequest"].Value.Properties["timeout"].Value.Pattern)
		for _, path := range document.Paths.Map() {
			if path.Get == nil {
				continue
			}
			if timeout := path.Get.Parameters.GetByInAndName("query", "timeout"); timeout != nil {
				assert.Equal(t, pattern.String(), timeout.Schema.Value.Pattern, path.Get.OperationID)
			}
		}
		for _, timeout := range []string{
			"2.5s", "500ms", "1m", "1m30s", "0h0m5s", "0.050s", ".5s", "5.s", "+5s", "900000µs", "30 sec", "2 Minutes", "PT30S", " 5s ", `"5s"`,
			"0s", "0.000s", "0ms", "-5s", "5", "2.5", "s", "soon",
		} {
			status, body := lookUp(t, timeout)
			assert.Equal(t, status != http.StatusBadRequest, pattern.MatchString(timeout), "%q: %s", timeout, body)
		}
	})

	t.Run("ErrorInfo", func(t *testing.T) {
		_, body := lookUp(t, "0s")
		var failure struct{ Details []map[string]any }
		require.NoError(t, json.Unmarshal(body, &failure))
		info := schemas["ErrorInfo"].Value
		require.NoError(t, info.VisitJSON(failure.Details[0]))
		require.ElementsMatch(t, slices.Collect(maps.Keys(info.Properties)), slices.Collect(maps.Keys(failure.Details[0])))

		const why = "this would break generated Python clients"
		require.Empty(t, info.Required, why)
		require.Empty(t, schemas["rpcStatus"].Value.Required, why)
		require.Len(t, schemas["protobufAny"].Value.Properties, 1, why)
	})
}
