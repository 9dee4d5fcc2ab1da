package server

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/gzip" // callers may compress
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/coordsvc/coordsvc/api/coordsvcv1"
	"github.com/coordsvc/coordsvc/internal/apicodec"
	"github.com/coordsvc/coordsvc/internal/server/connlimit"
)

// This file reads the request of a gRPC call without grpc-go's RecvMsg, for two reasons. RecvMsg would read the whole
// message before authentication, and its error for a message that is too large has no details
// (docs/adr/0006-reading-grpc-requests.md).

// messageStream lists the methods of grpc-go's transport stream that we need. grpc-go does not document them, so a new
// version may drop them. TestReceive would then fail.
type messageStream interface {
	// ReadMessageHeader reads the next len(header) bytes into header. It returns io.EOF at the end of the stream.
	ReadMessageHeader(header []byte) error
	// Read returns the next n bytes.
	Read(n int) (mem.BufferSlice, error)
	// RecvCompress returns the name of the compression, or "".
	RecvCompress() string
	// WriteStatus ends the stream, which also interrupts a blocked Read.
	WriteStatus(s *status.Status) error
}

// grpcRequest implements unreadRequest for gRPC.
type grpcRequest struct {
	message any
}

func (r *grpcRequest) read(ctx context.Context, l *limiter, memory *reservation) error {
	stream := grpc.ServerTransportStreamFromContext(ctx).(messageStream)
	timeout := l.bodyTimeout()
	pausedBefore := connlimit.Paused(ctx)
	timer := time.AfterFunc(timeout, func() { // ends the call before the requestID interceptor can set the trailer
		_ = grpc.SetTrailer(ctx, metadata.Pairs(requestIDHeader, requestIDOf(ctx)))
		_ = stream.WriteStatus(status.Convert(l.bodyTimedOut(ctx, timeout, pausedBefore)))
	})
	err := l.receiveMessage(ctx, stream, r.message.(proto.Message), memory)
	if !timer.Stop() {
		return l.bodyTimedOut(ctx, timeout, pausedBefore)
	}
	return err
}

// readAfterAuth keeps the server from decoding the API requests of unauthenticated clients. Decoding is costly: a request
// can hold millions of empty keys, each of which takes 2 bytes on the wire but 16 in memory. gRPC normally decodes a
// request before any interceptor runs. So readAfterAuth returns a copy of the service descriptor whose handlers leave the
// decoding to the [admission] interceptor, which runs after authentication. Health checks need no authentication, but they
// are read in the same way, so that [limiter.readCheck] can limit them.
func readAfterAuth(service *grpc.ServiceDesc) *grpc.ServiceDesc {
	wrapped := *service
	wrapped.Methods = slices.Clone(service.Methods)
	for i, method := range service.Methods {
		wrapped.Methods[i].Handler = func(srv any, ctx context.Context, _ func(any) error, interceptor grpc.UnaryServerInterceptor) (any, error) {
			record := &callRecord{}
			readLater := func(message any) error {
				record.unread = &grpcRequest{message}
				return nil
			}
			return method.Handler(srv, context.WithValue(ctx, callRecordKey{}, record), readLater, interceptor)
		}
	}
	return &wrapped
}

func (l *limiter) receiveMessage(ctx context.Context, stream messageStream, into proto.Message, memory *reservation) error {
	// The header consists of one byte that is nonzero if the message is compressed, and four bytes for its length.
	var header [5]byte
	if err := stream.ReadMessageHeader(header[:]); err != nil {
		return incomplete(err)
	}
	length := binary.BigEndian.Uint32(header[1:])
	connlimit.NoteGRPCRequest(ctx, int64(length))
	if int64(length) > int64(l.maxMessageBytes) {
		return l.tooLarge(int64(length))
	}

	if err := memory.take(memoryPerByte * int64(length)); err != nil {
		return err
	}
	data, err := stream.Read(int(length))
	if err != nil {
		return incomplete(err)
	}
	defer func() { data.Free() }()

	if header[0] != 0 {
		if data, err = l.decompress(stream.RecvCompress(), data, memory); err != nil {
			return err
		}
	}
	if err := l.unmarshal(data, into, memory); err != nil {
		return err
	}

	switch err := stream.ReadMessageHeader(header[:]); {
	case err == nil:
		return malformed("there is more than one message; send one request per call")
	case errors.Is(err, io.EOF):
		return nil
	default:
		return incomplete(err)
	}
}

// decompress returns the decompressed data. The caller has reserved memory for the compressed size, and decompress
// reserves the rest as the message expands.
func (l *limiter) decompress(name string, data mem.BufferSlice, memory *reservation) (mem.BufferSlice, error) {
	compressor := encoding.GetCompressor(name)
	if compressor == nil {
		return data, malformed(fmt.Sprintf("the message is compressed, and the header grpc-encoding is %q; send it uncompressed, or use gzip", clip(name)))
	}

	compressed := data.Reader()
	defer func() { _ = compressed.Close() }()
	plain, err := compressor.Decompress(compressed)
	if err != nil {
		return data, malformed("the message cannot be decompressed: " + err.Error())
	}
	if closer, ok := plain.(io.Closer); ok {
		defer closer.Close()
	}

	limited := io.LimitReader(plain, int64(l.maxMessageBytes)+1)
	reserving := &reservingReader{from: limited, memory: memory, reserved: int64(data.Len())}
	out, err := mem.ReadAll(reserving, mem.DefaultBufferPool())
	switch {
	case status.Code(err) == codes.ResourceExhausted:
		out.Free()
		return data, err
	case err != nil:
		out.Free()
		return data, malformed("the message cannot be decompressed: " + err.Error())
	case out.Len() > l.maxMessageBytes:
		out.Free()
		return data, l.tooLarge(-1)
	}

	data.Free()
	return out, nil
}

var keysField = (*coordsvcv1.FindCoordinatorsRequest)(nil).ProtoReflect().Descriptor().Fields().ByName("keys")

// unmarshal decodes a request. Before decoding, it counts the keys, and fails if there are too many or if too little
// memory is left for them. A limit on the message size is not enough, because an empty key takes only 2 bytes in the
// message but 16 in memory.
func (l *limiter) unmarshal(data mem.BufferSlice, into proto.Message, memory *reservation) error {
	whole := data.MaterializeToBuffer(&apicodec.Buffers)
	defer whole.Free()
	if _, ok := into.(*coordsvcv1.FindCoordinatorsRequest); ok {
		if err := l.reserveKeys(countEntries(whole.ReadOnlyData(), keysField), memory); err != nil {
			return err
		}
	}
	if err := checkEncodedLists(whole.ReadOnlyData(), into.ProtoReflect().Descriptor()); err != nil {
		return err
	}
	if err := proto.Unmarshal(whole.ReadOnlyData(), into); err != nil {
		return malformed("the message is not a " + string(into.ProtoReflect().Descriptor().FullName()) + ": " +
			strings.TrimSpace(strings.TrimPrefix(err.Error(), "proto:")))
	}
	return nil
}

func malformed(text string) error {
	return newStatus(codes.InvalidArgument, "MALFORMED_REQUEST", text).Err()
}

// incomplete returns the INCOMPLETE_BODY error for a stream that ended too early. If the call was canceled or reached its
// deadline, it returns err unchanged instead.
func incomplete(err error) error {
	if code := status.Code(err); code == codes.Canceled || code == codes.DeadlineExceeded {
		return err
	}
	return newStatus(codes.InvalidArgument, "INCOMPLETE_BODY", "the request did not arrive completely: "+err.Error()).Err()
}
