package pool

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/coordsvc/coordsvc/internal/dns"
	"github.com/coordsvc/coordsvc/kafkawire"
	"github.com/coordsvc/coordsvc/pool/internal/kafkaconn"
)

// Once the pool has discovered the brokers, it no longer needs the bootstrap addresses. But a new process would use
// them, so the pool keeps visiting them: it opens a connection, reads the cluster id, and closes the connection. Only a
// new connection shows where an address leads now.

const (
	// visitEvery is the interval between two rounds of visits, before jitter.
	visitEvery = 20 * time.Second
	// visitsToConfirm is how many visits in a row must show that an address is down, or leads to another cluster.
	visitsToConfirm = 2
)

// visits is what the latest visits to a bootstrap address have shown. [Cluster.mu] guards it.
type visits struct {
	failed    int    // visits since the address last led to our cluster
	foreign   int    // how many of these reached another cluster
	foreignID string // the id of that cluster
}

// visitBootstrap runs the rounds of visits until the pool is closed.
func (c *Cluster) visitBootstrap() {
	queue := c.brokersWith(func(b *broker) bool { return b.bootstrap })

	// Visits have their own dialers, so that a failed visit can't affect the pool's dials or the health of a broker.
	connections := c.cfg.connections()
	connections.Check = c.checkVisited
	for _, b := range queue {
		b.visitor = kafkaconn.NewDialer(connections, b.addr, c.separateActivity())
	}

	timer := time.NewTimer(jittered(visitEvery))
	defer timer.Stop()

	for {
		select {
		case <-timer.C:
		case <-c.base.Done():
			return
		}

		timer.Reset(jittered(visitEvery))
		queue = c.visitRound(queue)
	}
}

// visitRound visits each address that has an error, and the others until one leads to our cluster. It returns the queue
// for the next round, with the visited addresses at the end, so that every address gets its turn.
func (c *Cluster) visitRound(queue []*broker) []*broker {
	isSearching := c.id.id.Load() != nil && len(c.brokersWith((*broker).isConnectedMember)) == 0
	share := max(visitEvery/time.Duration(len(queue)), 2*c.DialTime())

	for _, b := range slices.Clone(queue) {
		if !c.Ready() || !c.beginVisit(b, isSearching) {
			continue
		}

		at := slices.Index(queue, b)
		queue = append(slices.Delete(queue, at, at+1), b)

		done := make(chan visitResult, 1)
		c.work.Go(func() { done <- c.endVisit(b, c.visit(b)) })

		select {
		case result := <-done:
			if result.wasRefused {
				return queue
			}
			isSearching = isSearching && !result.isOurs
		case <-time.After(share): // the visit goes on, but a silent address must not hold up the others
		}
	}

	return queue
}

// beginVisit reports whether the address is due for a visit. If so, the caller must call endVisit.
func (c *Cluster) beginVisit(b *broker, isSearching bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	if b.visiting || c.closed {
		return false
	}
	if b.isConnectedMember() {
		b.visits = visits{}
		return false
	}

	lacksFirstAnswer := b.isUnchecked() && c.discovered > 0
	b.visiting = isSearching || b.hasError() || b.visits.failed > 0 || lacksFirstAnswer
	return b.visiting
}

// isConnectedMember reports whether b is a bootstrap address that a broker advertises, and that has open connections. It
// counts as ours without a visit, because the pool checks the cluster id whenever it replaces a connection.
func (b *broker) isConnectedMember() bool { return b.bootstrap && b.discovered && b.open() > 0 }

// hasError reports whether the address has failed, and hasn't worked since.
func (b *broker) hasError() bool { return b.lastError != nil && !b.recovered }

var errNotVisited = errors.New("the address has refused these credentials before")

// visit returns nil if the address leads to our cluster. It recovers from panics in the functions of the configuration.
func (c *Cluster) visit(b *broker) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = kafkaconn.Panicked(b.addr, p)
		}
	}()

	ctx, cancel := dns.WithTimeout(c.base, connectSteps*c.cfg.DialTimeout)
	defer cancel()

	if !c.mayLogIn(ctx, b) {
		return errNotVisited
	}

	cn, err := b.visitor.Connect(ctx)
	if err != nil {
		return err
	}

	cn.Close()
	return nil
}

// checkVisited reads the cluster id on the connection of a visit. It uses the list of brokers only from the first answer
// of an address, because a load balancer may lead to a broker whose list is out of date.
func (c *Cluster) checkVisited(ctx context.Context, cn *kafkaconn.Conn) (err error) {
	resp := new(kafkawire.MetadataResponse)
	if cn.Versions().Common(kafkawire.APIKeyMetadata) >= 0 { // some proxies have no Metadata
		if resp, err = cn.Brokers(ctx); err != nil {
			return err
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	b := c.byAddr[strings.ToLower(cn.Addr())]
	if b.isUnchecked() {
		c.noteCluster(b, resp.ClusterID, c.shareList(resp))
	}

	if err := c.id.require(cn, resp); err != nil {
		b.visits.foreign++
		b.visits.foreignID = strings.Clone(resp.ClusterID)
		return err
	}

	b.clusterID = strings.Clone(resp.ClusterID)
	return nil
}

type visitResult struct{ isOurs, wasRefused bool }

// endVisit records the outcome of a visit.
func (c *Cluster) endVisit(b *broker, err error) visitResult {
	c.mu.Lock()
	defer c.mu.Unlock()

	b.visiting = false
	if errors.Is(err, errNotVisited) || c.closed {
		return visitResult{}
	}

	wasRefused := c.noteLogin(b, b.visitor, err)
	if err == nil {
		b.visits = visits{}
	} else {
		b.visits.failed++
	}

	switch {
	case b.discovered: // the pool keeps dialing this broker, and those dials decide its state
	case err == nil && b.hasError():
		b.recovered = true
		b.health.dialSucceeded(true)
		b.logRecovery()
	case wasRefused || b.hasError() || b.visits.failed >= visitsToConfirm:
		c.visitFailed(b, err)
	}

	c.noteProblems()
	return visitResult{isOurs: err == nil, wasRefused: wasRefused}
}

// visitFailed shows the error in the status of an address. The caller holds c.mu.
func (c *Cluster) visitFailed(b *broker, err error) {
	if errors.Is(err, errOtherCluster) && !c.keepsWarm(b) {
		c.reset(b, &conn{epoch: b.epoch}) // an unused connection from before the move would still show the address as up
	}

	b.note(err)
	b.logTrouble("cannot connect to the broker", c.forLog(b, err), c.clock.now())
}
