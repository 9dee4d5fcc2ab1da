package pool

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/coordsvc/coordsvc/kafkawire"
)

// This file extends the pause of the ZooKeeper lane (see overdue.go) to all processes with the same [Config.PauseDir].
// Without it, each run of a command would block another broker thread while ZooKeeper is down.

// A marker is the path of a symbolic link that stands for an unanswered request. The links of a cluster share a directory,
// and are numbered from 0. A link's target is the time of the request.
//
// A marker is created before its request is sent, so it also works if the process is killed. It is a link because a link
// gets its name and its content in one step, which only one of several concurrent processes can win.
//
// The empty marker does nothing. File errors are ignored, because a command must also work without a writable directory.
type marker string

const (
	// markerWait is how long a request may take before other processes stop waiting for it to be answered.
	markerWait = 3 * time.Second
	markerPoll = 10 * time.Millisecond
)

// placeMarker returns the marker for a request that l is about to send. It waits while another process has a recent
// request in flight, and returns an [OverdueError] during the pause after an unanswered request.
func (l *Lease) placeMarker(ctx context.Context) (marker, error) {
	dir, err := l.markerDir(ctx)
	if err != nil || dir == "" {
		return "", err
	}

	for {
		next, sent, pause := readMarkers(dir)
		age := time.Since(sent)
		switch {
		case age.Abs() >= pause: // the clock may have been set back
			_ = os.MkdirAll(dir, 0o700)
			if err := os.Symlink(time.Now().Format(time.RFC3339Nano), string(next)); !errors.Is(err, fs.ErrExist) {
				return next, nil
			}
			if ctx.Err() != nil {
				return "", canceledWait(ctx.Err())
			}
		case ctx.Err() != nil && age < slowAfter:
			return "", canceledWait(ctx.Err())
		case ctx.Err() != nil || age.Abs() >= markerWait:
			text := fmt.Sprintf("coordsvc is holding back requests that need ZooKeeper, because an earlier command got no response to one; "+
				"it tries again after %s UTC, or at once if you delete %s when ZooKeeper is back", sent.Add(pause).UTC().Format(time.DateTime), dir)
			return "", &Error{Kind: Timeout, Err: &OverdueError{Backoff: true, text: text}}
		}
		<-time.After(markerPoll)
	}
}

// AwaitZooKeeper waits for the response to a request that needs ZooKeeper, for as long as a healthy broker may take. Call it
// before Close if [Config.PauseDir] is set. Otherwise a call that timed out or was canceled would begin a needless pause.
func (c *Cluster) AwaitZooKeeper() {
	ln := c.zooKeeper
	ln.mu.Lock()
	defer ln.mu.Unlock()
	for !ln.sent.IsZero() && !ln.isLate() {
		ln.mu.Unlock()
		<-time.After(markerPoll)
		ln.mu.Lock()
	}
}

// markerDir returns the directory for the markers of l's cluster, or "" if there is no place for it. It goes by the cluster
// id if Kafka has one, because commands may use different bootstrap addresses.
func (l *Lease) markerDir(ctx context.Context) (string, error) {
	parent := l.cluster.cfg.PauseDir()
	if parent == "" {
		return "", nil
	}

	var resp kafkawire.MetadataResponse
	if id := l.cluster.id.id.Load(); id != nil {
		resp.ClusterID = *id
	} else if v := l.conn.Versions().Common(kafkawire.APIKeyMetadata); v >= withClusterID {
		if _, err := l.exchange(ctx, oneRequest(new(kafkawire.MetadataRequest), &resp, v)); err != nil {
			return "", err
		}
	}
	hash := sha256.Sum256([]byte(cmp.Or(resp.ClusterID, fmt.Sprint(l.cluster.cfg.Bootstrap))))
	return filepath.Join(parent, fmt.Sprintf("zookeeper-%.8x", hash)), nil
}

// readMarkers returns the first unused marker in dir, the time of the last unanswered request, and the pause that follows it.
func readMarkers(dir string) (next marker, sent time.Time, pause time.Duration) {
	for n := 0; ; n++ {
		path := filepath.Join(dir, strconv.Itoa(n))
		target, err := os.Readlink(path)
		if err != nil && !errors.Is(err, syscall.EINVAL) { // EINVAL is a file that is no link, and counts as an old marker
			return marker(path), sent, pause
		}
		sent, _ = time.Parse(time.RFC3339Nano, target)
		pause = max(firstPause, pauseFactor*pause)
	}
}

// removeMarker records that the lane's last request isn't blocking a thread. The caller holds ln.mu.
func (ln *lane) removeMarker() {
	if ln.marker != "" {
		_ = os.Remove(string(ln.marker))
	}
	ln.marker = ""
}

// removeAll records that ZooKeeper works, so that no earlier request is still blocking a thread.
func (m marker) removeAll() {
	if m != "" {
		_ = os.RemoveAll(filepath.Dir(string(m)))
	}
}
