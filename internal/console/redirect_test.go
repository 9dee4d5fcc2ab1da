package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/server"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
)

// destination returns the link that the browser opens next, or "" if it stays on this page. It checks that the headers fit
// into nginx's default buffer.
func (r reply) destination(t *testing.T) string {
	t.Helper()
	var head strings.Builder
	head.WriteString("HTTP/1.1 303 See Other\r\nConnection: close\r\n\r\n")
	require.NoError(t, r.header.Write(&head))
	require.LessOrEqual(t, head.Len(), 4096)

	if r.status == http.StatusSeeOther {
		return r.header.Get("Location")
	}
	return strings.Join(r.findAll(`http-equiv="refresh" content="0;url=([^"]*)"`), "")
}

func TestRedirectsOfAnyLengthFitIntoTheHeadersThatNginxAllows(t *testing.T) {
	token := strings.Repeat("0123456789", 150)
	c := startAsOnCall(t, func(cfg *server.Config) { cfg.Auth.TokenFile = testenv.File(t, "file", "oncall:"+token) }).anonymous()
	c.header.Set("X-Request-Id", strings.Repeat("r", 128))

	for length := 1; length < 6000; length += 250 {
		query := `?keys="><b>` + strings.Repeat("k", length)
		require.Equal(t, "console"+query, c.get("/"+query).destination(t))

		signedIn := c.post("sign-in", url.Values{"token": {token}, "next": {"lookup" + query}})
		require.Equal(t, "lookup"+query, signedIn.destination(t))
		require.Len(t, signedIn.cookies, 1)
		require.Equal(t, length < 1600, signedIn.status == http.StatusSeeOther, "a link of %d bytes", length)

		deep := c.get("/console/" + strings.Repeat("/", length) + "sign-in")
		require.Equal(t, strings.Repeat("../", length)+"lookup", deep.destination(t))
	}
}

func TestFormThatIsTooLongForARedirectShowsItsResultAtOnce(t *testing.T) {
	c := startAsOnCall(t)

	short := c.post("lookup", url.Values{"cluster": {"staging"}, "keys": {strings.Repeat("k", 3000)}})
	require.Equal(t, http.StatusSeeOther, short.status)
	require.Contains(t, short.destination(t), "keys=kkk")

	long := c.post("lookup", url.Values{"cluster": {"staging"}, "keys": {strings.Repeat("k", 3900)}})
	require.Empty(t, long.destination(t))
	long.requireText(t, http.StatusOK, "too long to fit in a URL")
}
