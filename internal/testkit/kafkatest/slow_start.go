package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// StartSlowly starts a broker that has stopped, and returns while it is loading its logs. The broker stays in that
// phase until you call the returned function, which returns once the broker answers. The broker must have a replica of
// partition 0 of __consumer_offsets.
//
// StartSlowly replaces a checkpoint file with a named pipe. The broker blocks on reading the pipe, which simulates the
// minutes that a large broker needs to load its logs.
func (b *Broker) StartSlowly(ctx context.Context) (finish func(context.Context) error, err error) {
	files, err := filepath.Glob(filepath.Join(b.dir, "*", "__consumer_offsets-0", "leader-epoch-checkpoint"))
	if err != nil {
		return nil, err
	}
	if len(files) != 1 {
		return nil, fmt.Errorf("broker %d has %d checkpoint files for __consumer_offsets-0, but a slow start needs one", b.ID, len(files))
	}
	checkpoint := files[0]
	content, err := os.ReadFile(checkpoint)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.Remove(checkpoint), makePipe(checkpoint)); err != nil {
		return nil, err
	}
	pipe, err := b.startUntilReading(ctx, checkpoint)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error {
		// Restore the file first, because the broker may open it again as soon as it has read the pipe.
		restored := errors.Join(os.Remove(checkpoint), os.WriteFile(checkpoint, content, 0o644))
		_, err := pipe.Write(content)
		if err := errors.Join(restored, err, pipe.Close()); err != nil {
			return fmt.Errorf("let broker %d finish loading its logs: %w", b.ID, err)
		}
		ctx, cancel := context.WithTimeout(ctx, startTimeout)
		defer cancel()
		return b.waitReady(ctx, []int32{b.ID})
	}, nil
}

// startUntilReading starts the broker, and returns the writing end of a named pipe once the broker has opened the pipe.
func (b *Broker) startUntilReading(ctx context.Context, path string) (pipe *os.File, err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := b.start(ctx); err != nil {
		return nil, err
	}
	return b.awaitReading(ctx, path)
}

// awaitReading returns the writing end of a named pipe once the broker has opened the pipe.
func (b *Broker) awaitReading(ctx context.Context, path string) (pipe *os.File, err error) {
	b.mu.Lock()
	p := b.process
	b.mu.Unlock()
	err = p.waitUntil(ctx, func() (err error) {
		pipe, err = os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0) // fails while the pipe has no reader
		return err
	})
	return pipe, err
}
