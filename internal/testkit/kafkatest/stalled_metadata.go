package kafkatest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
)

// StallMetadata makes a KRaft broker stop applying metadata, as a hung disk would. The broker still fetches the
// metadata log, sends heartbeats and answers clients.
//
// StallMetadata puts a named pipe into partitionDir, and calls create, which must make Kafka create a new partition in
// that directory. It returns once the broker is blocked on reading the pipe. The returned function lets the broker
// continue. Call it even if the broker has exited, because the pipe would also block the next start.
func (b *Broker) StallMetadata(ctx context.Context, partitionDir string, create func() error) (resume func() error, err error) {
	checkpoint := filepath.Join(partitionDir, "leader-epoch-checkpoint")
	if err := errors.Join(os.Mkdir(partitionDir, 0o755), makePipe(checkpoint)); err != nil {
		return nil, err
	}
	if err := create(); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	pipe, err := b.awaitReading(ctx, checkpoint)
	if err != nil {
		return nil, err
	}
	return func() error {
		b.mu.Lock()
		defer b.mu.Unlock()
		if !b.process.running() { // the half-created partition has no topic id, so don't let the next start load it
			return errors.Join(os.RemoveAll(partitionDir), pipe.Close())
		}
		// Replace the pipe before closing it, because the broker may open the file again right away.
		return errors.Join(os.Remove(checkpoint), os.WriteFile(checkpoint, nil, 0o644), pipe.Close())
	}, nil
}
