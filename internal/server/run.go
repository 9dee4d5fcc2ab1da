package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"
)

// canceledCallTimeout is how long a stopping server waits for its canceled calls to return.
const canceledCallTimeout = 2 * time.Second

// Run serves until ctx is done or a listener fails, and then stops the server. If it stops because ctx is done, Run
// returns nil, even if it had to cancel calls. It waits for the calls in flight, so the caller may then close the service.
// If a canceled call doesn't return within canceledCallTimeout, Run logs an error and stops waiting. A Server can run only
// once.
func (s *Server) Run(ctx context.Context) error {
	if s.grpcListeners == nil {
		return errors.New("server: Run before Listen")
	}
	var serving sync.WaitGroup
	failed := make(chan error, len(s.grpcListeners)+len(s.restListeners)+len(s.adminListeners))
	serve := func(name string, serve func(net.Listener) error, listeners []net.Listener) {
		for _, l := range listeners {
			serving.Go(func() {
				if err := serve(l); err != nil && !errors.Is(err, http.ErrServerClosed) {
					failed <- fmt.Errorf("serving %s on %s: %w", name, l.Addr(), err)
				}
			})
		}
	}
	s.grpc = s.newGRPC()
	serve("gRPC", s.grpc.Serve, s.grpcListeners)
	serve("REST", s.serveREST, s.restListeners)
	serve("the admin port", s.admin.Serve, s.adminListeners)

	following, stopFollowing := context.WithCancel(context.Background())
	serving.Go(func() { followReadiness(following, s.health, s.ready) })
	serving.Go(func() { s.access.run(following, s.cfg.ReloadInterval, s.logger) })

	var err error
	select {
	case <-ctx.Done():
	case err = <-failed:
		s.logger.Error("a listener failed", "error", err)
	}
	s.stop()
	stopFollowing()
	serving.Wait()
	return err
}

// serveREST serves HTTP/1.1, and HTTP/2 if TLS is on.
func (s *Server) serveREST(l net.Listener) error {
	if !s.cfg.TLS.Enabled { // don't read s.rest.TLSConfig, which Serve sets for another listener
		return s.rest.Serve(l)
	}
	return s.rest.ServeTLS(l, "", "") // TLSConfig provides the certificate
}

// stop shuts the server down gracefully:
//
//  1. Report that we are not ready: /readyz returns 503, gRPC health NOT_SERVING, and REST
//     responses close their connections (see restHandler.endsConnection). We still accept calls.
//  2. Wait DrainDelay, so that load balancers and clients react.
//  3. Drain gRPC and REST concurrently. We accept no new calls, and those in flight finish.
//     End the health and reflection streams, which would otherwise stay open.
//  4. After DrainTimeout, cancel the remaining calls.
//  5. Wait for the canceled calls to return, so that the caller of Run may close the service.
//     This wait lasts at most canceledCallTimeout.
//  6. Close the admin port last, so that probes get responses until the end.
func (s *Server) stop() {
	s.logger.Info("stopping: the readiness check now fails", "drain_delay", s.cfg.DrainDelay.String())
	s.drain.stopping.Store(true) // step 1: report that we are not ready
	s.health.Shutdown()

	after := time.After
	if s.cfg.after != nil {
		after = s.cfg.after
	}
	<-after(s.cfg.DrainDelay) // step 2: give load balancers and clients time to react

	s.logger.Info("stopping: draining", "calls_in_flight", s.inFlight.count(), "drain_timeout", s.cfg.DrainTimeout.String())
	ctx, cancel := context.WithTimeout(context.Background(), s.cfg.DrainTimeout)
	defer cancel()
	s.drain.endStreams() // steps 3 and 4: drain the calls, and cancel those that outlast DrainTimeout
	var draining sync.WaitGroup
	draining.Go(func() { s.drainGRPC(ctx) })
	draining.Go(func() { s.drainREST(ctx) })
	draining.Wait()

	if left := s.inFlight.closeAndWait(canceledCallTimeout); left > 0 { // step 5: wait for the canceled calls
		s.logger.Error("stopping: canceled calls did not return", "calls_in_flight", left)
	}

	_ = s.admin.Close() // step 6: close the admin port last
	s.logger.Info("stopped")
}

func (s *Server) drainGRPC(ctx context.Context) {
	drained := make(chan struct{})
	go func() {
		s.grpc.GracefulStop()
		close(drained)
	}()
	select {
	case <-drained:
	case <-ctx.Done():
		s.logger.Warn("stopping: drain timeout, canceling gRPC calls", "calls_in_flight", s.inFlight.count())
		s.grpc.Stop()
	}
}

func (s *Server) drainREST(ctx context.Context) {
	if err := s.rest.Shutdown(ctx); err != nil {
		s.logger.Warn("stopping: drain timeout, canceling REST calls", "calls_in_flight", s.inFlight.count())
		_ = s.rest.Close()
	}
}
