package main

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/config"
	"github.com/coordsvc/coordsvc/internal/democluster"
)

// rejectForgottenDemo returns an error if the verdict comes from "coordsvc demo", although the settings file names another
// target. The demo tells users to export COORDSVC_SERVER, which overrides even the personal settings file. If they forget
// to unset it, a script could find the simulated brokers healthy, and then restart real ones.
func (t target) rejectForgottenDemo(ctx context.Context, api client, answer gateAnswer) error {
	origin := t.terminal.Server.Origin
	if !t.isService() && t.Origin("kafka.brokers").Source == config.SourceEnv {
		origin = t.Origin("kafka.brokers")
	}
	mayBeLeftOver := origin.Source == config.SourceFile || origin.Source == config.SourceEnv
	if answer.GetClusterId() != democluster.ClusterID || !mayBeLeftOver {
		return nil
	}

	list, err := api.ListBrokers(ctx, &coordsvcv1.ListBrokersRequest{OmitHealth: true})
	if err != nil {
		return err
	}
	demo := config.Target{Server: t.terminal.Server.Value}
	for _, b := range slices.Concat(list.GetBrokers(), list.GetDeparted()) {
		address := net.JoinHostPort(b.GetHost(), strconv.Itoa(int(b.GetPort())))
		demo.Brokers = append(demo.Brokers, address, strings.Replace(address, "127.0.0.1", "localhost", 1))
	}
	for _, other := range t.FileTargets() {
		hasOtherBroker := slices.ContainsFunc(other.Brokers, func(broker string) bool { return !slices.Contains(demo.Brokers, broker) })
		if hasOtherBroker || !demo.Matches(other) {
			return failf(exitUsage, "%s points to the demo, but %s names another cluster or service; "+
				"remove one of them, or choose with --kafka-brokers or --server", origin, other.Origin)
		}
	}
	return nil
}
