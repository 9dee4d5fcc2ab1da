package app

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/server"
)

func TestSettingsShownOnTheAdminPortContainNoSecrets(t *testing.T) {
	const secret = "hunter2"
	env := []string{"COORDSVC_KAFKA_BROKERS=127.0.0.1:1"}
	for s := range config.All() {
		if s.Secret {
			env = append(env, s.Env()+"="+secret)
		}
	}
	loaded, _ := config.Load(config.Sources{Environ: env}) // some secrets require other settings, so Load may fail
	o := &monitoring{}
	var cfg server.Config
	o.addToServer(&cfg, loaded)
	require.NotContains(t, string(cfg.Settings), secret)
	require.Contains(t, string(cfg.Settings), "127.0.0.1:1")
}
