package service

import (
	"context"
	"strconv"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/coordsvc/coordsvc/internal/waits"
	"github.com/coordsvc/coordsvc/service/internal/inspect"
	"github.com/coordsvc/coordsvc/service/internal/reads"
)

// LimitResponses limits the memory of what the lists, verdicts and explanations of all these services read from
// Kafka. Call it before the first call arrives.
func LimitResponses(bytes int64, services ...*CoordinatorService) {
	memory := reads.NewMemory(bytes)
	for _, s := range services {
		s.readWithin(memory)
	}
}

func (s *CoordinatorService) readWithin(memory *reads.Memory) {
	s.memory = memory
	s.inspector = inspect.NewWithin(s.cluster, memory)
	s.roster = inspect.NewRoster(s.cluster, memory)
}

// Call runs an RPC of s. Unless it is a lookup, its requests to Kafka yield to lookups, and it fails if their
// responses exceed [LimitResponses]. [Clusters] runs every RPC in this way.
func Call[Request, Response any](
	ctx context.Context, s *CoordinatorService, req Request, method func(*CoordinatorService, context.Context, Request) (*Response, error),
) (resp *Response, err error) {
	if IsLookup(req) {
		return method(s, ctx, req)
	}
	if IsList(req) {
		ctx = reads.ForList(ctx)
	}
	if waits.Of(ctx) == nil { // a server brings its own record, for its log
		ctx = waits.With(ctx, new(waits.Record))
	}
	ctx, end := s.memory.BeginCall(ctx)
	defer func() {
		if refusal := end(); refusal != nil {
			resp, err = nil, noMemory(refusal)
		}
	}()
	resp, err = method(s, ctx, req)
	return resp, withLongestWait(err, waits.Of(ctx).Longest())
}

// withLongestWait adds the longest wait to the status of a call that has run out of time.
func withLongestWait(err error, longest waits.Wait) error {
	if status.Code(err) != codes.DeadlineExceeded || longest.Took == 0 {
		return err
	}
	late := status.Convert(err).Proto()
	late.Message += "; the longest wait was " + longest.String()
	return status.ErrorProto(late)
}

// noMemory returns OVERLOADED if the call may fit later, and REQUEST_TOO_LARGE if it does not even fit alone.
func noMemory(e *reads.MemoryError) error {
	const setting = "limits.max-calls-memory"
	message, metadata := e.Error()+" (setting "+setting+"); ", map[string]string{"setting": setting, "limit": strconv.FormatInt(e.Max, 10)}
	if e.Need <= e.Max {
		metadata["cause"] = "RESPONSE_MEMORY"
		return errorStatus(failure(ReasonOverloaded, ""), message+"retry in a second; if this persists although the brokers respond quickly, add instances or memory", metadata)
	}
	metadata["retriable"] = "false"
	return newStatus(codes.ResourceExhausted, message+"give coordsvc more memory, or raise the setting if it has enough",
		&errdetails.ErrorInfo{Reason: "REQUEST_TOO_LARGE", Domain: Domain, Metadata: metadata})
}
