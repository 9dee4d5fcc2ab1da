package brokerauth

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/internal/dns/dnstest"
	"github.com/coordsvc/coordsvc/pool"
)

func TestTokenFetchToleratesSlowDNSAndTreatsUnresponsiveDNSAsAnOutage(t *testing.T) {
	service := startLoginService(t, http.StatusOK, nil)
	service.validTo.Store(new(time.Time))

	var kafka config.Kafka
	kafka.SASL.OAuth.ClientID = "app"
	kafka.SASL.OAuth.TokenEndpointURL = strings.Replace(service.url, "127.0.0.1", "localhost", 1) + "/token"

	synctest.Test(t, func(t *testing.T) {
		fetch := func(lookup dns.LookupFunc) error {
			source, err := newTokens(&kafka, slog.New(slog.DiscardHandler))
			require.NoError(t, err)
			source.endpoint.lookupHost = lookup

			ctx, cancel := dns.WithTimeout(t.Context(), time.Second)
			defer cancel()

			_, err = source.current(ctx)
			return err
		}

		require.NoError(t, fetch(dnstest.Slow(2*fetchTimeout, "127.0.0.1")))

		err := fetch(dnstest.Dead)
		require.ErrorContains(t, err, "DNS did not resolve localhost")
		require.True(t, pool.IsLoginOutage(err))
	})
}
