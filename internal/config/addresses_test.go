package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A protection is a set of settings that may keep strangers away from the API.
type protection struct {
	file, env                   string
	authenticates, isInTheImage bool
}

var protections = map[string]protection{
	"nothing":                     {},
	"TLS alone":                   {file: withServerTLS},
	"image on the host's network": {env: "COORDSVC_IN_IMAGE=false"},
	"image":                       {env: "COORDSVC_IN_IMAGE=true", isInTheImage: true},
	"tokens":                      {file: withTokens, authenticates: true},
	"issuer":                      {file: withIssuer, authenticates: true},
	"client certificates":         {file: withMutualTLS, authenticates: true},
}

// waysToSet returns the sources that give a section's address a value, in every way that a user can.
func (p protection) waysToSet(t *testing.T, section, value string) map[string]Sources {
	t.Helper()
	inFile := fmt.Sprintf("%s:\n  address: %q", section, value)
	return map[string]Sources{
		"flag":              serviceSources(t, p.file, p.env, "--"+section+"-address="+value),
		"variable":          serviceSources(t, p.file, p.env+" COORDSVC_"+strings.ToUpper(section)+"_ADDRESS="+value, ""),
		"file":              serviceSources(t, inFile+"\n"+p.file, p.env, ""),
		"file with comment": serviceSources(t, inFile+" # default\n"+p.file, p.env, ""),
	}
}

func TestOnlyAHostOpensAnUnprotectedAPI(t *testing.T) {
	for name, p := range protections {
		impliedHost := "localhost"
		if p.authenticates || p.isInTheImage {
			impliedHost = ""
		}

		loaded, err := Load(serviceSources(t, p.file, p.env, ""))
		require.NoError(t, err, name)
		require.Equal(t, impliedHost+":9090", loaded.GRPC.Address, name)
		require.Equal(t, impliedHost+":8080", loaded.HTTP.Address, name)
		require.Equal(t, ":8081", loaded.Admin.Address, name)

		for value, host := range map[string]string{
			"88": "", ":88": "", "*:88": "0.0.0.0", "0.0.0.0:88": "0.0.0.0", "[::]:88": "[::]", "127.0.0.1:88": "127.0.0.1", "localhost:88": "localhost",
		} {
			for _, section := range []string{"grpc", "http", "admin"} {
				want := host + ":88"
				if host == "" && section != "admin" {
					want = impliedHost + ":88"
				}

				for source, sources := range p.waysToSet(t, section, value) {
					about := fmt.Sprintf("%s, %s.address %s from a %s", name, section, value, source)
					loaded, err := Load(sources)
					require.NoError(t, err, about)
					require.Equal(t, want, find(table, section+".address").format(&loaded.Settings), about)

					reliesOnLocalhost := !p.authenticates && strings.HasPrefix(loaded.HTTP.Address, "localhost:")
					require.Equal(t, reliesOnLocalhost, loaded.HTTP.OnlyLocalNames, about)
				}
			}
		}
	}
}

func TestCommentInASettingsFileChangesNoSetting(t *testing.T) {
	for s := range All() {
		if s.Default == "" {
			continue
		}
		var line strings.Builder
		keys := strings.Split(s.Path, ".")
		groups := OpenGroups(&line, nil, keys[:len(keys)-1])
		value := s.Default
		if s.Type() == "text" {
			value = `"` + value + `"`
		}
		line.WriteString(strings.Repeat("  ", len(groups)) + keys[len(keys)-1] + ": " + value)

		plain, err := Load(Sources{File: writeFile(t, line.String())})
		require.NoError(t, err, s.Path)
		commented, err := Load(Sources{File: writeFile(t, line.String()+" # default")})
		require.NoError(t, err, s.Path)

		require.Equal(t, plain.Settings, commented.Settings, s.Path)
		require.Equal(t, SourceFile, commented.Origin(s.Path).Source, s.Path)
	}
}
