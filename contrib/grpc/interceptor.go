package murmurategrpc

import (
	"context"
	"net/http"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/murmurate/murmurate/httpapi"
)

// UnaryServerInterceptor checks each unary call. node is a *murmurate.Node or a client
// of remote nodes. The arguments are those of [httpapi.Middleware].
//
// A call holds the slots of its concurrency limits until its handler returns or panics.
// [httpapi.WithCostAfter] gets the HTTP status that google.rpc.Code assigns to the
// call's code, the code itself in the header Grpc-Status, and the encoded size of the
// protobuf messages that the handler sent.
func UnaryServerInterceptor(node httpapi.Checker, key httpapi.Key, opts ...httpapi.Option) grpc.UnaryServerInterceptor {
	limited := newLimiter(node, key, opts)
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (resp any, err error) {
		ctx, out, outermost := withPending(ctx)
		c := &call{message: req}
		c.handle = func(ctx context.Context) (err error) {
			out.add(c.metadata())
			resp, err = handler(ctx, req)
			if err == nil {
				c.count(resp)
			}
			return err
		}
		err = c.run(ctx, limited, info.FullMethod)
		if !c.admitted {
			out.add(c.metadata())
		}
		if outermost {
			out.finish(unaryCall{ctx}, err)
		}
		return resp, err
	}
}

// StreamServerInterceptor checks each stream once, when it opens. The stream holds the
// slots of its concurrency limits until its handler returns or panics. In other respects
// it is like [UnaryServerInterceptor].
func StreamServerInterceptor(node httpapi.Checker, key httpapi.Key, opts ...httpapi.Option) grpc.StreamServerInterceptor {
	limited := newLimiter(node, key, opts)
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		ctx, out, outermost := withPending(ss.Context())
		c := &call{}
		c.handle = func(ctx context.Context) error {
			out.add(c.metadata())
			return handler(srv, &countedStream{stream{ss, ctx, out}, c})
		}
		err := c.run(ctx, limited, info.FullMethod)
		if !c.admitted {
			out.add(c.metadata())
		}
		if outermost {
			out.finish(ss, err)
		}
		return err
	}
}

// MessageServerInterceptor checks each message that a stream's handler receives. The
// first denied message ends the stream: RecvMsg returns the denial from then on, and the
// client gets it whatever the handler returns. A leaky bucket delays RecvMsg instead,
// which slows the sender down.
//
// Chain it after [StreamServerInterceptor] to limit both streams and messages, and give
// each its policy with [httpapi.WithPolicy]. A message's check is complete before RecvMsg
// returns, so concurrency limits and [httpapi.WithCostAfter] are of no use here.
func MessageServerInterceptor(node httpapi.Checker, key httpapi.Key, opts ...httpapi.Option) grpc.StreamServerInterceptor {
	limited := newLimiter(node, key, opts)
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		ctx, out, outermost := withPending(ss.Context())
		checked := &checkedStream{stream: stream{ss, ctx, out}, limited: limited, method: info.FullMethod}
		err := handler(srv, checked)
		if denied := checked.denied.Load(); denied != nil {
			err = denied.err
			out.add(denied.metadata())
		}
		if outermost {
			out.finish(ss, err)
		}
		return err
	}
}

// Message returns the message being checked, for the functions given to
// [httpapi.ByFunc], [httpapi.WithCost] and other options: the request of a unary call, or
// the message that a [MessageServerInterceptor] has received. It returns nil when a
// stream opens.
func Message(r *http.Request) any {
	if c, ok := r.Context().Value(callKey{}).(*call); ok {
		return c.message
	}
	return nil
}

// unaryCall sets the response metadata of the unary call of ctx.
type unaryCall struct{ ctx context.Context }

func (u unaryCall) SetHeader(md metadata.MD) error { return grpc.SetHeader(u.ctx, md) }

func (u unaryCall) SetTrailer(md metadata.MD) {
	_ = grpc.SetTrailer(u.ctx, md) // fails only if the call has ended
}
