package service_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/pool"
	"github.com/coordsvc/coordsvc/service"
)

func TestProductionExampleLogsInOverTLS(t *testing.T) {
	ca := kafkatest.NewAuthority(t, "ca")
	kafka := kfake.MustCluster(kfake.NumBrokers(1), kfake.TLS(ca.Server(t, "127.0.0.1")),
		kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-512", "app", "secret"))
	defer kafka.Close()
	t.Setenv("KAFKA_BROKERS", strings.Join(kafka.ListenAddrs(), ","))
	t.Setenv("KAFKA_CA_FILE", testenv.File(t, "ca.crt", ca.PEM))
	t.Setenv("KAFKA_USERNAME", "app")
	t.Setenv("KAFKA_PASSWORD_FILE", testenv.File(t, "password", "secret\n"))

	require.Equal(t, "orders: broker 0\nbilling: broker 0\n", outputOf(t, Example_production))
}

// go doc shows no Example functions, so the package comment has a copy.
func TestPackageCommentHasTheProductionExample(t *testing.T) {
	examples, err := os.ReadFile("example_test.go")
	require.NoError(t, err)
	comment, err := os.ReadFile("doc.go")
	require.NoError(t, err)

	body := regexp.MustCompile(`(?s)func Example_production\(\) \{(.*?)\n\}`).FindSubmatch(examples)
	require.NotNil(t, body)
	require.Contains(t, string(comment), strings.ReplaceAll(string(body[1]), "\n", "\n//"))
}

func outputOf(t *testing.T, example func()) string {
	t.Helper()
	file, err := os.Create(testenv.File(t, "output", ""))
	require.NoError(t, err)
	defer file.Close()
	defer func(stdout *os.File) { os.Stdout = stdout }(os.Stdout)
	os.Stdout = file

	example()

	output, err := os.ReadFile(file.Name())
	require.NoError(t, err)
	return string(output)
}

// The two calls are enough for failover. A program may also use DefaultConfig and Start.
func TestEmbeddedFinderSurvivesItsBootstrapBroker(t *testing.T) {
	for name, connectsEarly := range map[string]bool{"two calls": false, "DefaultConfig and Start": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := kafkatest.NewNetwork()
				brokers := kafkatest.NewStubs(t, 3, kafkatest.StubConfig{Network: network})
				var config pool.Config
				if connectsEarly {
					config = pool.DefaultConfig()
				}
				config.Bootstrap = kafkatest.Addrs(brokers[0])
				config.Dial = network.DialContext

				cluster, err := pool.NewCluster(config)
				require.NoError(t, err)
				defer cluster.Close(t.Context())
				if connectsEarly {
					cluster.Start()
				}
				r := &rig{t: t, finder: service.NewFinder(cluster, service.FinderConfig{})}
				defer r.finder.Close(t.Context())

				r.requireFound(r.find(5*time.Second, "orders"))
				synctest.Wait()
				brokers[0].Down()
				r.requireFound(r.find(5*time.Second, "orders"))
			})
		})
	}
}
