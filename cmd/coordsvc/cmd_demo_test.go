package main

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
)

func TestDemoListensOnAllAddressesOnlyInTheImage(t *testing.T) {
	for variable, want := range map[string]string{"": "127.0.0.1", "COORDSVC_AUTH_TOKEN_FILE=t": "127.0.0.1", "COORDSVC_IN_IMAGE=true": ""} {
		loaded, err := config.Load(config.Sources{Environ: []string{variable}})
		require.NoError(t, err)
		demoSettings(loaded, func(string) bool { return false })

		require.Equal(t, net.JoinHostPort(want, "9090"), loaded.GRPC.Address, variable)
		require.Equal(t, net.JoinHostPort(want, "8080"), loaded.HTTP.Address, variable)
		require.Equal(t, net.JoinHostPort(want, "8081"), loaded.Admin.Address, variable)
	}
}
