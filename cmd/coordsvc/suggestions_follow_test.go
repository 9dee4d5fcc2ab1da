package main

import (
	"encoding/json/v2"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/grpc-ecosystem/grpc-gateway/v2/utilities"
	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/suggestions"
)

// This file plays a program that follows suggestions as docs/rest.md says.

// An apiCall is an RPC and its request, whose fields are spelled as in the manual's calls.
type apiCall struct {
	rpc    string
	fields url.Values
}

var routesOfRPCs = map[string]string{
	"GetCoordinator":   "/v1/coordinator",
	"FindCoordinators": "/v1/coordinators",
	"ListKeys":         "/v1/keys",
	"ListPartitions":   "/v1/partitions",
	"ListBrokers":      "/v1/brokers",
	"OkToStop":         "/v1/brokers:okToStop",
	"IsWhole":          "/v1/cluster:isWhole",
}

// firstCalls are the calls that the program makes in every trouble.
var firstCalls = []string{
	"GetCoordinator key=billing-daily&timeout=1s",
	"GetCoordinator key=orders&keyType=TRANSACTION&explain=true",
	"FindCoordinators keys=orders&keys=billing-daily&readOnly=true&timeout=1s",
	"FindCoordinators keys=orders&keys=billing-daily&keys=unknown&explain=true&timeout=2s",
	"ListKeys nodeIds=2&timeout=2s",
	"ListPartitions timeout=2s",
	"ListBrokers ",
	"OkToStop nodeIds=1&timeout=2s",
	"OkToStop nodeIds=2&ignoreTopics=__share_group_state",
	"IsWhole timeout=2s",
}

// A protocol makes a call, and returns its response or its status.
type protocol func(*advisingService, *testing.T, apiCall) (proto.Message, error)

func TestProgramCanFollowEverySuggestion(t *testing.T) {
	t.Parallel()

	var followed sync.Map
	inEachTrouble(t, func(t *testing.T, _ string, s *advisingService) {
		for _, send := range []protocol{(*advisingService).overREST, (*advisingService).overGRPC} {
			p := &program{t: t, service: s, send: send, followed: &followed}
			for _, text := range firstCalls {
				rpc, query, _ := strings.Cut(text, " ")
				fields, err := url.ParseQuery("cluster=eu&" + query)
				require.NoError(t, err)
				p.followAll(apiCall{rpc, fields})
			}
		}
	})

	for _, name := range []string{
		"timeout", "strict", "ignore_quorum", "ignore_partition_count", "ignore_topics", "ignore_brokers", "key_type", "explain", "read_only",
		"ListBrokers", "ListPartitionsnode_ids", "kafka.brokers", "kafka.address-map", "lookup.read-only",
	} {
		_, wasFollowed := followed.Load(name)
		require.True(t, wasFollowed, "no trouble has led to the suggestion %s", name)
	}
}

func TestProgramCanFollowTheSuggestionOfTheUnnamedCluster(t *testing.T) {
	simulate(t, func(t *testing.T, n network) {
		stage := n.startStage(t, "staging")
		stage.serve(t)
		p := &program{t: t, service: &advisingService{network: n, url: stage.url}, send: (*advisingService).overREST}

		first := apiCall{"GetCoordinator", url.Values{"key": {"orders"}, "cluster": {"eu"}}}
		offers := offersOf(p.call(first))
		require.Len(t, offers, 1)
		_, err := p.call(first.following(offers[0]))
		require.NoError(t, err)
	})
}

type program struct {
	t        *testing.T
	service  *advisingService
	send     protocol
	followed *sync.Map // the RPCs, fields and settings of the suggestions so far
}

// call makes a call, and checks that its texts and its suggestions agree.
func (p *program) call(c apiCall) (proto.Message, error) {
	resp, err := p.send(p.service, p.t, c)
	if err != nil {
		require.Empty(p.t, mismatchesOfError(err), c)
		return nil, err
	}
	require.Empty(p.t, mismatchesOf(resp), c)
	return resp, nil
}

// followAll makes a call, and then one more for each of its suggestions.
func (p *program) followAll(first apiCall) {
	resp, firstErr := p.call(first)
	for _, o := range offersOf(resp, firstErr) {
		p.followed.Store(o.GetRpc()+o.GetField()+o.GetSetting(), true)
		if o.GetSetting() != "" { // a person changes settings
			continue
		}

		next := first.following(o)
		resp, err := p.call(next)
		require.NotEqual(p.t, codes.InvalidArgument, status.Code(err), "%v after %v: %v", next, first, err)
		if results := resultsOf(resp); o.key != "" && err == nil {
			require.Len(p.t, results, 1)
			require.Equal(p.t, o.key, results[0].GetKey())
		}

		isRepeated := slices.ContainsFunc(offersOf(resp, err), func(again offer) bool { return proto.Equal(again.Suggestion, o.Suggestion) })
		require.False(p.t, isRepeated && o.GetRpc() == "", "%v leads to the same suggestion as %v: %v", next, first, o)
	}
}

// An offer is a suggestion, and the key of the result that it came with, if any.
type offer struct {
	*coordsvcv1.Suggestion

	key string
}

func offersOf(resp proto.Message, err error) (all []offer) {
	add := func(key string, list []*coordsvcv1.Suggestion) {
		for _, s := range list {
			all = append(all, offer{s, key})
		}
	}

	add("", suggestions.OfError(err))
	for _, result := range resultsOf(resp) {
		add(result.GetKey(), suggestions.Of(result))
	}
	if whole, ok := resp.(suggestionHolder); ok {
		add("", whole.GetSuggestions())
	}
	return all
}

func resultsOf(resp proto.Message) []*coordsvcv1.CoordinatorResult {
	if one, ok := resp.(*coordsvcv1.GetCoordinatorResponse); ok {
		return []*coordsvcv1.CoordinatorResult{one.GetResult()}
	}
	many, _ := resp.(*coordsvcv1.FindCoordinatorsResponse)
	return many.GetResults()
}

var afterUnderscore = regexp.MustCompile(`_.`)

// following returns the call that the table in docs/rest.md prescribes for a suggestion.
func (c apiCall) following(o offer) apiCall {
	next := apiCall{c.rpc, maps.Clone(c.fields)}
	if o.GetRpc() != "" {
		next = apiCall{o.GetRpc(), url.Values{"cluster": c.fields["cluster"]}}
	}
	if o.key != "" && next.fields.Has("keys") {
		next.fields.Set("keys", o.key)
	}
	if o.GetField() == "" {
		return next
	}

	values := o.GetValues()
	if values == nil {
		values = map[string][]string{"ignore_topics": {"*"}, "timeout": {"30s"}}[o.GetField()]
	}
	name := afterUnderscore.ReplaceAllStringFunc(o.GetField(), func(match string) string { return strings.ToUpper(match[1:]) })
	if field := next.method().Input().Fields().ByJSONName(name); field != nil && field.IsList() {
		values = slices.Concat(next.fields[name], values)
	}
	next.fields[name] = values
	return next
}

func (c apiCall) method() protoreflect.MethodDescriptor {
	return coordsvcv1.File_coordsvc_v1_coordinators_proto.Services().Get(0).Methods().ByName(protoreflect.Name(c.rpc))
}

func newMessage(t *testing.T, descriptor protoreflect.MessageDescriptor) proto.Message {
	messageType, err := protoregistry.GlobalTypes.FindMessageByName(descriptor.FullName())
	require.NoError(t, err)
	return messageType.New().Interface()
}

func (s *advisingService) overREST(t *testing.T, c apiCall) (proto.Message, error) {
	code, body := s.network.get(t, s.url+routesOfRPCs[c.rpc]+"?"+c.fields.Encode())
	if code == http.StatusOK {
		return unmarshal(t, body, newMessage(t, c.method().Output())), nil
	}

	failed := new(spb.Status)
	unmarshal(t, body, failed)
	requireAllFields(t, status.FromProto(failed))
	return nil, status.ErrorProto(failed)
}

// requireAllFields checks that the suggestions of an error have their empty fields too, as those of a response do.
func requireAllFields(t *testing.T, failed *status.Status) {
	text, found := apicodec.Detail[errdetails.ErrorInfo](failed).GetMetadata()[suggestions.MetadataKey]
	if !found {
		return
	}

	var list []map[string]any
	require.NoError(t, json.Unmarshal([]byte(text), &list))
	for _, fields := range list {
		require.Equal(t, []string{"field", "phrase", "rpc", "setting", "values"}, slices.Sorted(maps.Keys(fields)))
		require.IsType(t, []any{}, fields["values"])
	}
}

func (s *advisingService) overGRPC(t *testing.T, c apiCall) (proto.Message, error) {
	req := newMessage(t, c.method().Input())
	for name := range c.fields { // the gateway's parser would skip an unknown field
		require.NotNil(t, c.method().Input().Fields().ByJSONName(name), "%v: the RPC has no field %s", c, name)
	}
	require.NoError(t, new(runtime.DefaultQueryParser).Parse(req, c.fields, utilities.NewDoubleArray(nil)))

	resp := newMessage(t, c.method().Output())
	if err := s.grpc.Invoke(t.Context(), "/"+coordsvcv1.CoordinatorService_ServiceDesc.ServiceName+"/"+c.rpc, req, resp); err != nil {
		return nil, err
	}
	return resp, nil
}
