package main

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/coordsvc/coordsvc/internal/app"
	"github.com/coordsvc/coordsvc/internal/testkit/kafkatest"
	"github.com/coordsvc/coordsvc/kafkawire"
)

// A network is what a test's commands, brokers and servers use to reach each other: real sockets or in-memory connections.
type network struct {
	app.Network

	memory *kafkatest.Network // nil for real sockets
}

// realSockets is the operating system's network. A test that uses it runs in real time, so the test must not depend on a
// short timeout. It should not call t.Parallel either, because the parallel tests keep all CPUs busy.
var realSockets network

// simulate runs a test in simulated time on an in-memory network, so that the machine's load can't change the result. The
// test must use IP addresses or set LookupHost, because the pool would otherwise query the real DNS resolver.
func simulate(t *testing.T, test func(*testing.T, network)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		// The simulated clock stops when the test ends, so give background goroutines time to finish first.
		t.Cleanup(func() { time.Sleep(time.Hour) })
		memory := kafkatest.NewNetwork()
		test(t, network{app.Network{Dial: memory.DialContext, Listen: memory.Listen}, memory})
	})
}

// freeAddress returns an address that refuses connections until the test listens on it. No other server gets its port.
func (n network) freeAddress(t *testing.T) string {
	t.Helper()
	if n.memory == nil {
		return kafkatest.ReserveAddr(t)
	}
	listener, err := n.listenOn("127.0.0.1:0") // the in-memory network never assigns a port twice
	require.NoError(t, err)
	require.NoError(t, listener.Close())
	return listener.Addr().String()
}

func (n network) listenOn(address string) (net.Listener, error) {
	if n.memory == nil {
		return net.Listen("tcp", address)
	}
	return n.memory.Listen("tcp", address)
}

// listen listens on a free port, and closes the listener when the test ends.
func (n network) listen(t *testing.T) net.Listener {
	t.Helper()
	listener, err := n.listenOn(n.freeAddress(t))
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener
}

// stub starts a fake broker whose responses the test can script.
func (n network) stub(t *testing.T, config kafkatest.StubConfig) *kafkatest.Stub {
	t.Helper()
	config.Network = n.memory
	config.Addr = n.freeAddress(t)
	return kafkatest.NewStub(t, config)
}

// stubs starts a cluster of fake brokers whose responses the test can script. Their node ids begin at 1.
func (n network) stubs(t *testing.T, count int32) []*kafkatest.Stub {
	t.Helper()
	var stubs []*kafkatest.Stub
	var brokers []kafkawire.MetadataBroker
	for i := range count {
		stub := n.stub(t, kafkatest.StubConfig{Node: i + 1})
		stubs = append(stubs, stub)
		brokers = append(brokers, stub.Broker())
	}
	for _, stub := range stubs {
		stub.SetBrokers(brokers...)
	}
	return stubs
}

// fakeBrokers starts franz-go's fake cluster with three brokers, and returns their addresses, separated by commas.
func (n network) fakeBrokers(t *testing.T) string {
	t.Helper()
	listen := kfake.ListenFn(func(_, address string) (net.Listener, error) { return n.listenOn(address) })
	return strings.Join(kafkatest.Fake(t, 3, listen).ListenAddrs(), ",")
}

// coordsvc is a helper that runs the CLI with args on this network, and waits for the command to finish.
func (n network) coordsvc(t *testing.T, args ...string) outcome {
	t.Helper()
	return commandLine{network: n, args: args}.run(t)
}

func (n network) httpClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: n.Dial}}
}

// get sends an HTTP GET request, and returns the status code and the body of the response.
func (n network) get(t *testing.T, url string) (int, string) {
	t.Helper()
	response, err := n.httpClient().Get(url)
	require.NoError(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(text)
}
