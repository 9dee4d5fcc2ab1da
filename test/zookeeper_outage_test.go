package test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/internal/testkit/testenv"
	"github.com/coordsvc/coordsvc/kafkawire"
)

const zooKeeperDown = "ZooKeeper is probably down"

// While ZooKeeper is down, each request that needs ZooKeeper blocks one of a broker's request handler threads. Kafka keeps
// accepting writes as long as some threads are free, so coordsvc must block only a few.
func TestKafkaWritesAreNotBlockedByCoordsvcWhileZooKeeperIsDown(t *testing.T) {
	testenv.RequireFullRun(t)
	t.Parallel()

	// Test both 2.7 and 2.8, because Kafka 2.8 changed two things:
	//   - Before 2.8, every lookup whose internal topic is missing waits for ZooKeeper. From 2.8 on, only one such lookup per
	//     topic waits on each broker.
	//   - Before 2.8, coordsvc has to request Metadata for all topics, and its concurrent checks share that request. From
	//     2.8 on, it can request just the topics that it needs.
	for _, version := range []string{"2.7.2", "2.8.2"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			kafkatest.RequireReal(t, version)
			// Use a long session timeout. An expired ZooKeeper session would move the leaders, and writes would fail for
			// a reason that has nothing to do with coordsvc.
			cluster := kafkatest.Start(t, kafkatest.Options{
				Version: version, Brokers: 2, Partitions: 2, SessionTimeout: 10 * time.Minute, Properties: map[string]string{"num.io.threads": "4"},
			})
			surviveOutage(t, newOperator(t, cluster))
		})
	}
}

func surviveOutage(t *testing.T, o operator) {
	o.placeTopic("orders", []int32{1, 2})
	o.await(func() bool { return o.tryCommit("billing") == nil })
	o.expect("SAFE", "2")
	var proxies []*kafkatest.Proxy
	var routes []string
	for _, addr := range o.cluster.Bootstrap() {
		proxy := kafkatest.NewProxy(t, addr)
		proxies = append(proxies, proxy)
		routes = append(routes, addr+"="+proxy.Addr())
	}
	heldHandlers := func() int {
		held, err := o.cluster.HandlersInZooKeeper(t.Context())
		require.NoError(t, err)
		return held
	}
	// awaitReads lets several of the service's periodic checks run, by waiting for 16 more Metadata requests.
	awaitReads := func() {
		reads := func() int {
			return proxies[0].Requests(kafkawire.APIKeyMetadata) + proxies[1].Requests(kafkawire.APIKeyMetadata)
		}
		enough := reads() + 16
		o.await(func() bool { return reads() >= enough })
	}
	stopWriting := keepWriting(t, o)
	require.NoError(t, o.cluster.PauseZooKeeper())

	service := serve(t, o.cluster.Bootstrap(), "--admin-key-partitions-interval", "1s", "--kafka-address-map", strings.Join(routes, ","))
	service.ready(t)
	o.await(func() bool { return heldHandlers() > 0 })
	awaitReads()
	assert.Equal(t, 1, heldHandlers(), "an idle service must block one handler thread")

	var progress bytes.Buffer
	loop := command(append([]string{"ok-to-stop", "2", "--strict", "--wait", "10m", "--stable-for", "1s"}, o.on("PLAINTEXT", "--timeout", "2s").flags...)...)
	loop.Stderr = &progress
	require.NoError(t, loop.Start())
	t.Cleanup(func() { loop.Process.Kill() })
	askEverything(t, service, zooKeeperDown)
	o.await(func() bool { return heldHandlers() > 1 })
	awaitReads()
	assert.Equal(t, 2, heldHandlers(), "the waiting command must block one more thread, and the REST calls none")

	for _, proxy := range proxies {
		proxy.Cut()
	}
	awaitReads()
	askEverything(t, service, "ZooKeeper") // until its backoff ends, the service can only say that it hasn't asked
	assert.LessOrEqual(t, heldHandlers(), 3, "the service may block one more thread once its backoff after the lost connections ends")

	require.NoError(t, o.cluster.ResumeZooKeeper())
	require.NoError(t, loop.Wait(), "%s", &progress)
	require.Contains(t, progress.String(), zooKeeperDown)
	out, err := command("is-whole", "--wait", "3m", "--stable-for", "0s", "--server", "http://"+service.addresses["REST"]).CombinedOutput()
	require.NoError(t, err, "%s", out)
	stopWriting()
}

// askEverything makes 50 calls to each of the REST paths below while ZooKeeper is down, and checks that the responses
// name the given cause.
func askEverything(t *testing.T, service *process, cause string) {
	var calls sync.WaitGroup
	for path, want := range map[string]string{
		"brokers:okToStop?nodeIds=2&": `"ZOOKEEPER_SILENT"`,
		"cluster:isWhole?":            `"ZOOKEEPER_SILENT"`,
		"partitions?":                 cause,
		"keys?":                       `"billing"`, // needs no topic configs
		"coordinators/GROUP/billing?explain=true&":  cause,
		"coordinators/GROUP/billing?":               `"nodeId"`,
		"coordinators/GROUP/billing?readOnly=true&": `"nodeId"`,
		"coordinators?keyType=TRANSACTION&keys=a&":  cause, // __transaction_state doesn't exist
	} {
		ask := func() {
			const timeout = 5 * time.Second
			url := fmt.Sprintf("http://%s/v1/%stimeout=%s", service.addresses["REST"], path, timeout)
			resp, err := (&http.Client{Timeout: timeout + time.Second}).Get(url)
			if !assert.NoError(t, err) {
				return
			}
			defer resp.Body.Close()
			body, _ := io.ReadAll(resp.Body)
			assert.Contains(t, string(body), want, path)
			assert.NotContains(t, string(body), "longer", path)
		}

		callers := 2
		if strings.Contains(path, "TRANSACTION") { // these calls last until their timeout, so run more of them at once
			callers = 25
		}
		for range callers {
			calls.Go(func() {
				for range 50 / callers {
					ask()
				}
			})
		}
	}
	calls.Wait()
}

// keepWriting writes ten records per second with acks=all, until stop is called. It never retries, so the test fails if
// any write fails.
func keepWriting(t *testing.T, o operator) (stop func()) {
	producer, err := kgo.NewClient(kgo.SeedBrokers(o.cluster.Bootstrap()...), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0),
		kgo.RecordDeliveryTimeout(10*time.Second))
	require.NoError(t, err)
	write := func() error {
		return producer.ProduceSync(context.Background(), &kgo.Record{Topic: "orders"}).FirstErr()
	}
	require.NoError(t, write())

	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		written := 0
		for pace := time.Tick(100 * time.Millisecond); ctx.Err() == nil && assert.NoError(t, write(), "a write failed"); <-pace {
			written++
		}
		t.Logf("%d writes", written)
	})

	stop = sync.OnceFunc(func() {
		cancel()
		writer.Wait()
		producer.Close()
	})
	t.Cleanup(stop)
	return stop
}
