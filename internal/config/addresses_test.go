package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPIListensOnLoopbackUnlessItIsProtectedOrTheUserSetsItsAddresses(t *testing.T) {
	const (
		local = "localhost:9090 localhost:8080"
		all   = ":9090 :8080"
		saved = "grpc:\r\n  address: \":9090\" # default\r\nhttp:\n  address: \":8080\" # default\n"
	)
	for name, c := range map[string]struct {
		file, env, flags, want string
		keptLocal              int
	}{
		"nothing":                      {want: local, keptLocal: 2},
		"TLS alone":                    {file: withServerTLS, want: local, keptLocal: 2},
		"empty addresses":              {file: "http:\n  address:\n", env: "COORDSVC_GRPC_ADDRESS=", want: local, keptLocal: 2},
		"the packages' file":           {file: PackagedFile(), want: local, keptLocal: 2},
		"saved defaults":               {file: saved, want: local, keptLocal: 2},
		"image on the host's network":  {env: "COORDSVC_IN_IMAGE=false", want: local, keptLocal: 2},
		"one address":                  {flags: "--http-address=:8080", want: "localhost:9090 :8080", keptLocal: 1},
		"both addresses":               {file: `http: {address: ":8080"}`, env: "COORDSVC_GRPC_ADDRESS=:9090", want: all},
		"saved from a flag":            {file: "http:\n  address: \":8080\" # flag --http-address\n", want: "localhost:9090 :8080", keptLocal: 1},
		"edited saved default":         {file: "http:\n  address: 0.0.0.0:8080 # default\n", want: "localhost:9090 0.0.0.0:8080", keptLocal: 1},
		"tokens":                       {file: withTokens, want: all},
		"issuer":                       {file: withIssuer, want: all},
		"client certificates":          {file: withMutualTLS, want: all},
		"saved defaults and tokens":    {file: saved + withTokens, want: all},
		"tokens and a chosen loopback": {file: withTokens, flags: "--http-address=localhost:8080", want: ":9090 localhost:8080"},
		"image":                        {env: "COORDSVC_IN_IMAGE=true", want: all},
		"image with a mounted file":    {file: "http: {address: 8000}", env: "COORDSVC_IN_IMAGE=true", want: ":9090 :8000"},
	} {
		t.Run(name, func(t *testing.T) {
			loaded, err := Load(serviceSources(t, c.file, c.env, c.flags))
			require.NoError(t, err)
			require.Equal(t, c.want, loaded.GRPC.Address+" "+loaded.HTTP.Address)
			require.Equal(t, ":8081", loaded.Admin.Address)
			require.Len(t, loaded.KeptLocal(), c.keptLocal)
		})
	}
}
