package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"github.com/grpc-ecosystem/grpc-gateway/v2/utilities"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/console"
)

// unsafeCharacters holds characters that could garble a terminal: C0 and C1 control codes, text direction marks, a line
// separator and a Unicode tag. lineBreak is separate, because some outputs omit any text that contains a line break.
const (
	unsafeCharacters = "\x1b[2J\a\r\b\x00\x7f\u0085\u009b\u061c\u200f\u2028\u202e\u2066\U000e0041~\t~"
	lineBreak        = "~\n~"
)

// branchValues lists realistic values for some string fields of responses. The CLI and the console display certain parts
// of a response only if these fields have such values, so random strings alone would leave those parts untested.
var branchValues = map[string][]string{
	"Explanation.finding":    {"SERVING", "SERVING", "NO_LEADER", "NOT_ALLOWED"},
	"LookupError.reason":     {"UNSUPPORTED_VERSION"},
	"Gap.kind":               {"PARTITIONS"},
	"Acl.resource_type":      {"TOPIC"},
	"ErrorInfo.domain":       {"coordsvc", "coordsvc", "coordsvc"},
	"ErrorInfo.reason":       {"BROKER_UNREACHABLE", "UNAUTHENTICATED", "UNKNOWN_FIELD", "SERVICE_TOO_OLD"},
	"MetadataEntry.key":      {"cause", "retriable"},
	"FieldViolation.field":   {"keys[0]", "node_ids"},
	"KeyDescription.summary": {""},
}

// An unsafeTextAPI is a fake service that returns random responses and errors, to exercise all branches of the output
// code. Its strings contain control characters, which are unsafe to print. Some fields may get a realistic string from
// branchValues instead. Only one goroutine may use an unsafeTextAPI at a time.
type unsafeTextAPI struct {
	console.API

	random *rand.Rand
	odd    string
	fields []string // field names; each generated text begins with its field's index in this list
}

func fieldName(field protoreflect.FieldDescriptor) string {
	return fmt.Sprintf("%s.%s", field.Parent().Name(), field.Name())
}

// text returns a string with unsafe characters to put in a response field. The string begins with a marker, such as "F3F"
// for a.fields[3], so that a test can trace printed text back to its field. Pass different variants to get different
// strings for one field.
func (a *unsafeTextAPI) text(field string, variant int) string {
	if !slices.Contains(a.fields, field) {
		a.fields = append(a.fields, field)
	}
	return fmt.Sprintf("F%dF%s%d", slices.Index(a.fields, field), a.odd, variant)
}

func (a *unsafeTextAPI) fill(m protoreflect.Message) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		switch {
		case a.random.IntN(6) == 0: // the field stays empty
		case field.IsMap():
			entries := m.Mutable(field).Map()
			entries.Set(a.value(field.MapKey(), protoreflect.Value{}).MapKey(), a.value(field.MapValue(), entries.NewValue()))
		case field.IsList():
			list := m.Mutable(field).List()
			for range 1 + a.random.IntN(4) {
				list.Append(a.value(field, list.NewElement()))
			}
		default:
			m.Set(field, a.value(field, m.NewField(field)))
		}
	}
}

// value returns a random value for the field. For a field of a message type, the caller passes an empty message, and value
// returns it with random contents.
func (a *unsafeTextAPI) value(field protoreflect.FieldDescriptor, empty protoreflect.Value) protoreflect.Value {
	number := a.random.IntN(4)

	switch field.Kind() {
	case protoreflect.StringKind:
		name := fieldName(field)
		choices := append([]string{a.text(name, number%2)}, branchValues[name]...)
		return protoreflect.ValueOf(choices[a.random.IntN(len(choices))])
	case protoreflect.MessageKind:
		a.fill(empty.Message())
		return empty
	case protoreflect.EnumKind:
		values := field.Enum().Values()
		return protoreflect.ValueOf(values.Get(a.random.IntN(values.Len())).Number())
	case protoreflect.BoolKind:
		return protoreflect.ValueOf(number > 1)
	case protoreflect.Int32Kind:
		return protoreflect.ValueOf(int32(number))
	case protoreflect.Uint32Kind:
		return protoreflect.ValueOf(uint32(number))
	default:
		return empty
	}
}

// respond fills resp with random values. One time in eight, it also returns an error, which takes precedence over resp.
func (a *unsafeTextAPI) respond(resp proto.Message) error {
	a.fill(resp.ProtoReflect())
	if a.random.IntN(8) > 0 {
		return nil
	}
	failures := []codes.Code{codes.InvalidArgument, codes.Unauthenticated, codes.PermissionDenied, codes.Unavailable, codes.Internal}
	failed := &statuspb.Status{Code: int32(failures[a.random.IntN(len(failures))]), Message: a.text("Status.message", 0)}
	for _, detail := range []proto.Message{new(errdetails.ErrorInfo), new(errdetails.BadRequest)} {
		a.fill(detail.ProtoReflect())
		packed, err := anypb.New(detail)
		if err != nil {
			return err
		}
		failed.Details = append(failed.Details, packed)
	}
	return status.ErrorProto(failed)
}

func (a *unsafeTextAPI) FindCoordinators(_ context.Context, req *coordsvcv1.FindCoordinatorsRequest) (*coordsvcv1.FindCoordinatorsResponse, error) {
	resp := new(coordsvcv1.FindCoordinatorsResponse)
	err := a.respond(resp)
	resp.Results = make([]*coordsvcv1.CoordinatorResult, len(req.GetKeys()))
	for i := range resp.Results {
		resp.Results[i] = new(coordsvcv1.CoordinatorResult)
		a.fill(resp.Results[i].ProtoReflect())
	}
	return resp, err
}

// ListBrokers returns a random response, but avoids the values that would make the CLI wait and retry.
func (a *unsafeTextAPI) ListBrokers(context.Context, *coordsvcv1.ListBrokersRequest) (*coordsvcv1.ListBrokersResponse, error) {
	resp := new(coordsvcv1.ListBrokersResponse)
	err := a.respond(resp)
	resp.Gaps = slices.DeleteFunc(resp.Gaps, func(gap *coordsvcv1.Gap) bool { return gap.GetMissingAcl() == nil })
	for _, b := range resp.GetBrokers() {
		b.State = max(b.GetState(), coordsvcv1.BrokerState_BROKER_STATE_UP)
	}
	return resp, err
}

// ListClusters returns a random response, but avoids the values that would make the CLI wait and retry.
func (a *unsafeTextAPI) ListClusters(context.Context, *coordsvcv1.ListClustersRequest) (*coordsvcv1.ListClustersResponse, error) {
	resp := new(coordsvcv1.ListClustersResponse)
	err := a.respond(resp)
	resp.Clusters = append(resp.Clusters, &coordsvcv1.Cluster{Name: a.text("Cluster.name", 0)})
	for _, c := range resp.GetClusters() {
		c.Reachable = c.GetReachable() || c.GetLastError() == nil
	}
	return resp, err
}

func (a *unsafeTextAPI) ListKeys(_ context.Context, req *coordsvcv1.ListKeysRequest) (*coordsvcv1.ListKeysResponse, error) {
	resp := new(coordsvcv1.ListKeysResponse)
	err := a.respond(resp)
	if req.GetPageToken() != "" {
		resp.NextPageToken = ""
	}
	return resp, err
}

func (a *unsafeTextAPI) ListPartitions(context.Context, *coordsvcv1.ListPartitionsRequest) (*coordsvcv1.ListPartitionsResponse, error) {
	resp := new(coordsvcv1.ListPartitionsResponse)
	return resp, a.respond(resp)
}

// OkToStop returns a random response that meets two assumptions of the console: it has at least one node id, and its
// outcomes refer only to partitions that it lists.
func (a *unsafeTextAPI) OkToStop(context.Context, *coordsvcv1.OkToStopRequest) (*coordsvcv1.OkToStopResponse, error) {
	resp := new(coordsvcv1.OkToStopResponse)
	err := a.respond(resp)
	resp.NodeIds = append(resp.NodeIds, 7)
	for _, outcome := range resp.GetOutcomes() {
		outcome.Partitions = nil
		for _, p := range resp.GetPartitions() {
			outcome.Partitions = append(outcome.Partitions, fmt.Sprintf("%s-%d", p.GetTopic(), p.GetPartition()))
		}
	}
	return resp, err
}

func (a *unsafeTextAPI) IsWhole(context.Context, *coordsvcv1.IsWholeRequest) (*coordsvcv1.IsWholeResponse, error) {
	resp := new(coordsvcv1.IsWholeResponse)
	return resp, a.respond(resp)
}

func (a *unsafeTextAPI) Caller(context.Context) string { return a.text("caller", 0) }

func (*unsafeTextAPI) WithAuthorization(ctx context.Context, _ []string) context.Context { return ctx }

func (*unsafeTextAPI) WriteErrorHeader(http.ResponseWriter, *status.Status) {}

func (*unsafeTextAPI) ReadQuery(query string, req proto.Message) error {
	values, err := url.ParseQuery(query)
	if err != nil {
		return err
	}
	return runtime.PopulateQueryParameters(req, values, utilities.NewDoubleArray(nil))
}
