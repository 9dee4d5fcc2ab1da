package kafkatest

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// PauseZooKeeper freezes ZooKeeper, as [Broker.Pause] does with a broker.
func (c *Cluster) PauseZooKeeper() error {
	if err := c.zookeeper.signal(signalPause); err != nil {
		return err
	}
	return awaitPaused(c.zookeeper.process.Pid)
}

// ResumeZooKeeper ends a pause.
func (c *Cluster) ResumeZooKeeper() error { return c.zookeeper.signal(signalContinue) }

// KillZooKeeper stops ZooKeeper abruptly, as [Broker.Kill] does with a broker.
func (c *Cluster) KillZooKeeper() { c.zookeeper.kill() }

// RestartZooKeeper starts a killed ZooKeeper on the same port and data, and returns once it responds.
func (c *Cluster) RestartZooKeeper(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return c.runZooKeeper(ctx, c.newest)
}

// HandlersInZooKeeper uses jstack to count the request handler threads, across all brokers, that are waiting for
// ZooKeeper.
func (c *Cluster) HandlersInZooKeeper(ctx context.Context) (int, error) {
	java, err := filepath.EvalSymlinks(c.java)
	if err != nil {
		return 0, err
	}
	count := 0
	for _, b := range c.brokers {
		b.mu.Lock()
		pid := strconv.Itoa(b.process.process.Pid)
		b.mu.Unlock()
		stacks, err := exec.CommandContext(ctx, filepath.Join(filepath.Dir(java), "jstack"), pid).CombinedOutput()
		if err != nil {
			return 0, fmt.Errorf("stacks of broker %d: %w: %s", b.ID, err, stacks)
		}
		for stack := range strings.SplitSeq(string(stacks), "\n\n") {
			if strings.Contains(stack, "KafkaRequestHandler.run") && strings.Contains(stack, "kafka.zk.") {
				count++
			}
		}
	}
	return count, nil
}
