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

// rejectForgottenDemo returns an error if the verdict comes from "coordsvc demo", but the user probably meant another
// cluster, which is configured in the settings. The demo tells users to export COORDSVC_SERVER. If they forget to unset
// that variable, a script could find the simulated brokers healthy, and then restart real ones.
func (t target) rejectForgottenDemo(ctx context.Context, api client, answer gateAnswer) error {
	if answer.GetClusterId() != democluster.ClusterID || !t.mayBeLeftOver() {
		return nil
	}

	overridden := t.OverriddenTargets(t.terminal)
	// If the user typed the demo's address after --server, they probably do want the demo, even if the settings file names a
	// real cluster. So suspect that they meant another cluster only if an environment variable lists brokers.
	if t.terminal.Server.Origin.Source == config.SourceFlag {
		overridden = slices.DeleteFunc(overridden, func(other config.Target) bool { return !isBrokersVariable(other) })
	}
	if len(overridden) == 0 {
		return nil
	}

	demo, err := api.ListBrokers(ctx, &coordsvcv1.ListBrokersRequest{OmitHealth: true})
	if err != nil {
		return err
	}

	isOtherBroker := func(address string) bool { return !demoListensAt(demo, address) }
	for _, other := range overridden {
		if len(other.Brokers) == 0 {
			return t.demoFailure(other, "another service")
		}
		if slices.ContainsFunc(other.Brokers, isOtherBroker) {
			return t.demoFailure(other, "other brokers")
		}
	}
	return nil
}

func isBrokersVariable(other config.Target) bool {
	return other.Origin.Source == config.SourceEnv && len(other.Brokers) > 0
}

// mayBeLeftOver reports whether the command's address could be left over from an earlier demo. For example, a user may
// export COORDSVC_SERVER, as the demo suggests, and forget to unset it. The result is true for any command that calls a
// coordsvc service. For a command that connects to Kafka directly, it is true if kafka.brokers comes from an environment
// variable and no cluster was selected by name.
func (t target) mayBeLeftOver() bool {
	if t.isService() {
		return true
	}
	return t.Cluster == "" && t.Origin("kafka.brokers").Source == config.SourceEnv
}

// demoListensAt reports whether an address belongs to one of the demo's brokers, which all listen on 127.0.0.1.
func demoListensAt(demo *coordsvcv1.ListBrokersResponse, address string) bool {
	address = strings.Replace(strings.ToLower(address), "localhost:", "127.0.0.1:", 1)
	return slices.ContainsFunc(slices.Concat(demo.GetBrokers(), demo.GetDeparted()), func(b *coordsvcv1.Broker) bool {
		return address == net.JoinHostPort(b.GetHost(), strconv.Itoa(int(b.GetPort())))
	})
}

func (t target) demoFailure(other config.Target, named string) error {
	origin, flag := t.Origin("kafka.brokers"), "--kafka-brokers"
	if t.isService() {
		origin, flag = t.terminal.Server.Origin, "--server"
	}

	forCluster := map[config.Source]string{
		config.SourceFile: "remove the demo from the file",
		config.SourceEnv:  "unset " + origin.Name,
		config.SourceFlag: "leave out " + origin.Name,
	}[origin.Source]
	forDemo := "name it with " + flag
	if isBrokersVariable(other) {
		forDemo = "unset " + other.Origin.Name
	}

	return failf(exitUsage, "%s points to the demo, but %s names %s; to check your cluster, %s; to check the demo, %s", origin.Name, other.Origin.Name, named, forCluster, forDemo)
}
