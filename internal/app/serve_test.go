package app

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
)

func TestLogSaysHowToOpenOnlyThePortsThatAreKeptLocal(t *testing.T) {
	for variable, want := range map[string]string{
		"":                                   "set grpc.address to 0.0.0.0:9090 and http.address to 0.0.0.0:8080\"",
		"COORDSVC_HTTP_ADDRESS=8088":         "set grpc.address to 0.0.0.0:9090 and http.address to 0.0.0.0:8088\"",
		"COORDSVC_HTTP_ADDRESS=0.0.0.0:8080": "set grpc.address to 0.0.0.0:9090\"",
		"COORDSVC_AUTH_TOKEN_FILE=t":         "",
		"COORDSVC_IN_IMAGE=true":             "",
	} {
		loaded, err := config.Load(config.Sources{Environ: []string{variable}})
		require.NoError(t, err)
		var log bytes.Buffer
		logKeptLocal(loaded, slog.New(slog.NewTextHandler(&log, nil)))

		require.Contains(t, log.String(), want)
		require.Equal(t, want == "", log.Len() == 0, log.String())
	}
}
