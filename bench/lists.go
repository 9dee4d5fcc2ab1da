package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/coordsvc/coordsvc/internal/democluster"
)

const (
	bytesFromKafka figure = "kB"
	programCPU     figure = "CPU" // ms
	callsAnswered  figure = "answered"
	callTime       figure = "ms"
)

// podHeap is the GOMEMLIMIT for a container with a memory limit of 256 MiB.
const podHeap = "224MiB"

// lists measures listing and explaining consumer groups in clusters that have many of them.
func (b *bench) lists(context.Context) error {
	for _, groups := range []int{10_000, 100_000} {
		name := number(float64(groups)) + " groups"
		if b.smoke {
			groups /= 50
		}
		if err := b.listsOf(name, groups); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// A largeCluster is a cluster of simulated brokers that count the bytes they send.
type largeCluster struct {
	*democluster.Cluster

	groups []string
	sent   atomic.Int64
}

func startLargeCluster(groups int) (c *largeCluster, err error) {
	c = new(largeCluster)
	for n := range groups {
		c.groups = append(c.groups, fmt.Sprintf("a-group-of-30-characters-%05d", n))
	}
	c.Cluster, err = democluster.Start(democluster.Layout{Brokers: 3, Groups: c.groups, Listen: func(int32) (net.Listener, error) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		return sentListener{l, &c.sent}, err
	}})
	return c, err
}

type sentListener struct {
	net.Listener
	sent *atomic.Int64
}

func (l sentListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return sentConn{conn, l.sent}, err
}

type sentConn struct {
	net.Conn
	sent *atomic.Int64
}

func (c sentConn) Write(p []byte) (int, error) {
	c.sent.Add(int64(len(p)))
	return c.Conn.Write(p)
}

// kilobytes returns how many kB the brokers have sent, and resets the count.
func (c *largeCluster) kilobytes() float64 { return float64(c.sent.Swap(0)) / 1000 }

func (b *bench) listsOf(name string, groups int) error {
	b.progress("lists: %d groups", groups)
	c, err := startLargeCluster(groups)
	if err != nil {
		return err
	}
	defer c.Close()
	self, err := os.Executable()
	if err != nil {
		return err
	}
	var ours, theirs struct{ bytes, cpu series }
	var pages series
	for range b.rounds {
		errs := errors.Join(
			c.print(&ours.bytes, &ours.cpu, b.program, "keys", "--timeout", "30s", "--kafka-brokers", c.Addrs()[0]),
			c.print(&theirs.bytes, &theirs.cpu, self, "list", c.Addrs()[0]),
			b.inPod(c, func(s *server) error {
				c.kilobytes()
				err := c.readPages(s)
				pages = append(pages, c.kilobytes())
				return err
			}))
		if errs != nil {
			return errs
		}
	}
	b.record(name, "keys", map[figure]series{bytesFromKafka: ours.bytes, programCPU: ours.cpu})
	b.record(name, "kadm", map[figure]series{bytesFromKafka: theirs.bytes, programCPU: theirs.cpu})
	b.record(name, "pages", map[figure]series{bytesFromKafka: pages})
	if err := b.inPod(c, func(s *server) error { return b.verdicts(name, s) }); err != nil {
		return err
	}
	return b.peaks(name, c)
}

// verdicts times the REST calls for ok-to-stop and is-whole. The times are saved in results.json, but
// docs/performance.md uses the ones measured in large.go.
func (b *bench) verdicts(name string, s *server) error {
	for command, path := range map[string]string{"ok-to-stop": "/v1/brokers:okToStop?nodeIds=2", "is-whole": "/v1/cluster:isWhole"} {
		var took series
		for range b.rounds {
			began := time.Now()
			answered, err := atOnce(1, func() (*http.Response, error) { return http.Get("http://" + s.rest + path) })
			if answered == 0 {
				return errors.Join(fmt.Errorf("%s got no answer", command), err)
			}
			took = append(took, float64(time.Since(began))/float64(time.Millisecond))
		}
		b.progress("%s: %s ms", command, took)
		b.record(name, command, map[figure]series{callTime: took})
	}
	return nil
}

// print runs a program that prints all groups, and records its CPU time and the kB that the brokers sent to it.
func (c *largeCluster) print(kilobytes, cpu *series, argv ...string) error {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(cleanEnviron(), "XDG_CONFIG_HOME=/none")
	c.kilobytes()
	out, err := cmd.Output()
	if n := bytes.Count(out, []byte("a-group-")); err != nil || n != len(c.groups) {
		return errors.Join(fmt.Errorf("%s printed %d groups", argv[1], n), err)
	}
	*kilobytes = append(*kilobytes, c.kilobytes())
	*cpu = append(*cpu, float64(cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())/float64(time.Millisecond))
	return nil
}

// listWithKadm prints all consumer groups using kadm, for comparison with the "coordsvc keys" command.
func listWithKadm(broker string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker))
	if err != nil {
		return err
	}
	defer client.Close()
	listed, err := kadm.NewClient(client).ListGroups(context.Background())
	if err != nil {
		return err
	}
	var out bytes.Buffer
	for _, g := range listed.Sorted() {
		fmt.Fprintln(&out, g.Group, g.Coordinator, g.State)
	}
	_, err = out.WriteTo(os.Stdout)
	return err
}

// inPod runs the callback against a new local coordsvc process that has the GOMEMLIMIT of a 256 MiB Kubernetes Pod.
func (b *bench) inPod(c *largeCluster, use func(*server) error) error {
	s, err := startCoordsvc(b.program, c.Addrs(), []string{"GOMEMLIMIT=" + podHeap})
	if err != nil {
		return err
	}
	defer s.stop()
	return use(s)
}

func (c *largeCluster) readPages(s *server) error {
	seen := 0
	for token, more := "", true; more; more = token != "" {
		resp, err := http.Get("http://" + s.rest + "/v1/keys?timeout=30s&pageToken=" + token)
		if err != nil {
			return err
		}
		var page struct {
			Keys          []struct{}
			NextPageToken string
		}
		if err := errors.Join(json.NewDecoder(resp.Body).Decode(&page), resp.Body.Close()); err != nil {
			return err
		}
		seen, token = seen+len(page.Keys), page.NextPageToken
	}
	if seen != len(c.groups) {
		return fmt.Errorf("the pages have %d groups", seen)
	}
	return nil
}

// peaks measures coordsvc's peak memory during concurrent list and explain calls.
func (b *bench) peaks(name string, c *largeCluster) error {
	explain, err := json.Marshal(map[string]any{"keys": c.groups[:min(10_000, len(c.groups))], "explain": true, "timeout": "30s"})
	if err != nil {
		return err
	}
	for _, kind := range []struct {
		name    string
		callers []int
		call    func(base string) (*http.Response, error)
	}{
		{"lists", []int{32, 100}, func(base string) (*http.Response, error) { return http.Get(base + "/v1/keys?timeout=30s") }},
		{"explanations", []int{16, 64}, func(base string) (*http.Response, error) {
			return http.Post(base+"/v1/coordinators:find", "application/json", bytes.NewReader(explain))
		}},
	} {
		for _, callers := range kind.callers {
			var peak, answered series
			for range min(b.rounds, 3) {
				if err := b.inPod(c, func(s *server) error {
					n, err := atOnce(callers, func() (*http.Response, error) { return kind.call("http://" + s.rest) })
					mib, memoryErr := memory(s.cmd.Process.Pid, residentPeak)
					peak, answered = append(peak, mib), append(answered, n)
					return errors.Join(err, memoryErr)
				}); err != nil {
					return err
				}
			}
			b.record(name, fmt.Sprintf("%d %s", callers, kind.name), map[figure]series{peakMemory: peak, callsAnswered: answered})
		}
	}
	return nil
}

// atOnce makes concurrent calls and returns how many succeed. Any failure except OVERLOADED (HTTP 429) is an error.
func atOnce(callers int, call func() (*http.Response, error)) (float64, error) {
	var answered atomic.Int32
	var all errgroup.Group
	for range callers {
		all.Go(func() error {
			resp, err := call()
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				answered.Add(1)
			} else if resp.StatusCode != http.StatusTooManyRequests {
				return fmt.Errorf("a call returned %s", resp.Status)
			}
			_, err = io.Copy(io.Discard, resp.Body)
			return err
		})
	}
	err := all.Wait()
	return float64(answered.Load()), err
}
