package brokerauth

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAssertionFileOfKafkasClientIsSentWithOrWithoutAClientID(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assertion := r.FormValue("client_assertion")
		fmt.Fprintf(w, `{"access_token": "%s %s %v"}`, r.FormValue("grant_type"), assertion, r.Form["client_id"])
	}))
	defer server.Close()

	for _, id := range []string{"app", ""} {
		dir := newTestDir(t)
		kafka := dir.loadProperties("security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=" + server.URL +
			"\nsasl.oauthbearer.client.credentials.client.id=" + id + "\nsasl.oauthbearer.assertion.file=" + dir.write("assertion", []byte("one\n")))
		sasl, err := SASL(kafka, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		require.Equal(t, "client_credentials one ["+id+"]", tokenOf(t, sasl))

		dir.write("assertion", []byte("two\n"))
		require.Equal(t, "client_credentials two ["+id+"]", tokenOf(t, sasl))
	}
}
