package pool

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
)

func TestTokenIsReportedAsRejectedOnlyIfTheBrokerSaysSo(t *testing.T) {
	valid := map[string]string{"token": "alice"}
	for name, test := range map[string]struct {
		broker *kafkatest.SASL
		// afterLogin, if set, changes the broker once the first login has succeeded.
		afterLogin  func(*kafkatest.SASL)
		disconnects bool
		want        bool
	}{
		"accepted":                      {broker: &kafkatest.SASL{Users: valid}},
		"rejected":                      {broker: &kafkatest.SASL{}, want: true},
		"rejected and then closed":      {broker: &kafkatest.SASL{Bare: true}, want: true},
		"rejected at re-authentication": {broker: &kafkatest.SASL{Users: valid, Session: 5 * time.Second}, afterLogin: func(s *kafkatest.SASL) { s.Users = nil }, want: true},
		"mechanism is not enabled":      {broker: &kafkatest.SASL{Mechanisms: []string{"PLAIN"}}},
		"no response":                   {broker: &kafkatest.SASL{Takes: time.Hour}},
		"lost connection":               {broker: &kafkatest.SASL{Takes: time.Hour}, disconnects: true},
		"lost connection, old Kafka":    {broker: &kafkatest.SASL{Takes: time.Hour, Bare: true}, disconnects: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, network *kafkatest.Network) {
				stub := kafkatest.NewStub(t, kafkatest.StubConfig{Network: network})
				stub.RequireSASL(test.broker)
				var wasRejected atomic.Bool
				c := newCluster(t, network, kafkatest.Addrs(stub), func(cfg *Config) {
					cfg.SASL = &SASL{
						Mechanism:  MechanismOAuthBearer,
						Credential: func(context.Context) (string, error) { return "token", nil },
						Rejected:   func(token string) { wasRejected.Store(token == "token") },
					}
				})
				c.Start()

				time.Sleep(100 * time.Millisecond)
				require.NotEmpty(t, test.broker.Began())
				if test.afterLogin != nil {
					test.broker.Change(test.afterLogin)
				}
				if test.disconnects {
					stub.Disconnect()
				}
				time.Sleep(time.Minute)
				require.Equal(t, test.want, wasRejected.Load())
			})
		})
	}
}
