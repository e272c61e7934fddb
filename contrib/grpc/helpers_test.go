package murmurategrpc_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

type text = wrapperspb.StringValue

var byKey = httpapi.ByHeader("X-Api-Key")

func perHour(name string, count int64) policy.Policy {
	return policy.Policy{Name: name, Limits: []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: count, Period: time.Hour, Align: limiter.AlignFirst}}}
}

func oneAtATime() policy.Policy {
	return policy.Policy{Name: "slots", Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 1, Period: time.Minute}}}
}

// answer is the test service. It echoes a message, unless that is a command.
func answer(ctx context.Context, in *text) (*text, error) {
	switch in.GetValue() {
	case "panic":
		panic("broken")
	case "unauthenticated":
		return nil, status.Error(codes.Unauthenticated, "who?")
	case "timeout":
		return nil, context.DeadlineExceeded
	case "send header":
		return in, grpc.SendHeader(ctx, metadata.Pairs("own", "1"))
	case "policy":
		d, _ := httpapi.DecisionFrom(ctx)
		return wrapperspb.String(d.Policy), nil
	}
	return in, nil
}

func unaryMethod(name string) grpc.MethodDesc {
	return grpc.MethodDesc{MethodName: name, Handler: func(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		in := new(text)
		if err := decode(in); err != nil {
			return nil, err
		}
		return intercept(ctx, in, &grpc.UnaryServerInfo{FullMethod: "/test.Echo/" + name}, func(ctx context.Context, req any) (any, error) {
			return answer(ctx, req.(*text))
		})
	}}
}

var chatMethod = grpc.StreamDesc{StreamName: "Chat", ClientStreams: true, ServerStreams: true, Handler: func(_ any, ss grpc.ServerStream) error {
	for {
		in := new(text)
		if err := ss.RecvMsg(in); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			if ss.RecvMsg(in) == nil {
				panic("received a message after an error")
			}
			return errors.New("the handler hides the error")
		}
		out, err := answer(ss.Context(), in)
		if err == nil {
			err = ss.SendMsg(out)
		}
		if err != nil {
			return err
		}
	}
}}

func recoverTo(err *error) {
	if r := recover(); r != nil {
		*err = status.Errorf(codes.Internal, "%v", r)
	}
}

// serve starts a server with the interceptors among opts, and connects to it with the dial options among them.
func serve(t *testing.T, opts ...any) *grpc.ClientConn {
	t.Helper()
	unary := []grpc.UnaryServerInterceptor{func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, h grpc.UnaryHandler) (_ any, err error) {
		defer recoverTo(&err)
		return h(ctx, req)
	}}
	streams := []grpc.StreamServerInterceptor{func(srv any, ss grpc.ServerStream, _ *grpc.StreamServerInfo, h grpc.StreamHandler) (err error) {
		defer recoverTo(&err)
		return h(srv, ss)
	}}
	dial := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials())}
	for _, opt := range opts {
		switch opt := opt.(type) {
		case grpc.UnaryServerInterceptor:
			unary = append(unary, opt)
		case grpc.StreamServerInterceptor:
			streams = append(streams, opt)
		default:
			dial = append(dial, opt.(grpc.DialOption))
		}
	}
	server := grpc.NewServer(grpc.ChainUnaryInterceptor(unary...), grpc.ChainStreamInterceptor(streams...), grpc.WaitForHandlers(true))
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "test.Echo", Methods: []grpc.MethodDesc{unaryMethod("Say"), unaryMethod("Shout")}, Streams: []grpc.StreamDesc{chatMethod}}, nil)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient(listener.Addr().String(), dial...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// reply is what a client gets.
type reply struct {
	texts           []string
	header, trailer metadata.MD
	*status.Status
}

// retryDelay returns the delay of the RetryInfo, or -1.
func (r reply) retryDelay() time.Duration {
	for _, detail := range r.Details() {
		if info, ok := detail.(*errdetails.RetryInfo); ok {
			return info.GetRetryDelay().AsDuration()
		}
	}
	return -1
}

func invoke(ctx context.Context, conn *grpc.ClientConn, method, message string, opts ...grpc.CallOption) (r reply) {
	out := new(text)
	r.Status = status.Convert(conn.Invoke(ctx, "/test.Echo/"+method, wrapperspb.String(message), out, append(opts, grpc.Header(&r.header), grpc.Trailer(&r.trailer))...))
	r.texts = []string{out.GetValue()}
	return r
}

func openChat(ctx context.Context, t *testing.T, conn *grpc.ClientConn) grpc.ClientStream {
	t.Helper()
	stream, err := conn.NewStream(ctx, &chatMethod, "/test.Echo/Chat")
	if err != nil {
		t.Fatal(err)
	}
	return stream
}

// chat sends messages on a new stream, and reads it to its end.
func chat(t *testing.T, conn *grpc.ClientConn, messages ...string) (r reply) {
	t.Helper()
	stream := openChat(t.Context(), t, conn)
	for _, m := range messages {
		stream.SendMsg(wrapperspb.String(m)) // RecvMsg reports the error
	}
	stream.CloseSend()
	for {
		out := new(text)
		if err := stream.RecvMsg(out); err != nil {
			if !errors.Is(err, io.EOF) {
				r.Status = status.Convert(err)
			}
			r.header, _ = stream.Header()
			r.trailer = stream.Trailer()
			return r
		}
		r.texts = append(r.texts, out.GetValue())
	}
}

// remote returns a client that reaches node over its HTTP API.
func remote(t *testing.T, node *murmurate.Node) *client.Client {
	t.Helper()
	api := httptest.NewServer(httpapi.New(httpapi.Options{Node: node}).Handler())
	t.Cleanup(api.Close)
	c, err := client.New(client.Options{Addresses: []string{api.URL}, Timeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(context.Background()) })
	return c
}
