package main

import (
	"context"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
)

// A client answers the questions of all commands. Only client_connect.go knows whether it asks Kafka or a service.
// The errors of calls are gRPC statuses.
type client interface {
	finder
	ListBrokers(context.Context, *coordsvcv1.ListBrokersRequest) (*coordsvcv1.ListBrokersResponse, error)
	ListClusters(context.Context, *coordsvcv1.ListClustersRequest) (*coordsvcv1.ListClustersResponse, error)
	ListPartitions(context.Context, *coordsvcv1.ListPartitionsRequest) (*coordsvcv1.ListPartitionsResponse, error)
	ListKeys(context.Context, *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error)
	OkToStop(context.Context, *coordsvcv1.OkToStopRequest) (*coordsvcv1.OkToStopResponse, error)
	IsWhole(context.Context, *coordsvcv1.IsWholeRequest) (*coordsvcv1.IsWholeResponse, error)
	Close()
}

// finder is the part of a client that looks up keys.
type finder interface {
	FindCoordinators(context.Context, *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error)
}

// ask reads the settings, and runs call with a client and the timeout for its requests.
func (c *lookupSettings) ask(inv *invocation, call func(context.Context, client, *durationpb.Duration) error) error {
	t, err := c.loadFitted(inv)
	if err != nil {
		return err
	}
	return t.ask(inv, call)
}

// ask runs call with a client for the target, and the timeout for its requests.
func (t target) ask(inv *invocation, call func(context.Context, client, *durationpb.Duration) error) error {
	api, err := t.connect(inv)
	if err != nil {
		return err
	}
	defer api.Close()
	return inv.callFailure(call(inv.ctx, api, durationpb.New(t.Lookup.DefaultTimeout)))
}
