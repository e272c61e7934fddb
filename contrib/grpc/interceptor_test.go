package murmurategrpc_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	murmurategrpc "github.com/murmurate/murmurate/contrib/grpc"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// bothKinds runs test with unary calls and with streams, each behind its interceptor.
func bothKinds(t *testing.T, p policy.Policy, opts []httpapi.Option, test func(t *testing.T, call func(message string) reply)) {
	t.Run("unary", func(t *testing.T) {
		conn := serve(t, murmurategrpc.UnaryServerInterceptor(testnode.WithPolicies(t, p), byKey, opts...))
		test(t, func(message string) reply { return invoke(t.Context(), conn, "Say", message) })
	})
	t.Run("stream", func(t *testing.T) {
		conn := serve(t, murmurategrpc.StreamServerInterceptor(testnode.WithPolicies(t, p), byKey, opts...))
		test(t, func(message string) reply { return chat(t, conn, message) })
	})
}

func remaining(md metadata.MD) string { return strings.Join(md.Get("ratelimit-remaining"), ",") }

func TestAdmissionAndDenial(t *testing.T) {
	api := perHour("api", 1)
	api.Deny.Headers = []policy.Field{{Name: "X-Upgrade", Value: "{{policy}}"}}
	bothKinds(t, api, nil, func(t *testing.T, call func(string) reply) {
		if r := call("policy"); r.Code() != codes.OK || r.texts[0] != "api" || remaining(r.header) != "0" || len(r.trailer) != 0 {
			t.Errorf("first call: %+v", r)
		}
		r := call("panic") // would give Internal if the handler ran
		if r.Code() != codes.ResourceExhausted || !strings.HasPrefix(r.Message(), "limit exceeded: api; try again in") {
			t.Fatalf("second call: %+v", r)
		}
		delay := r.retryDelay()
		if delay < 50*time.Minute || delay > time.Hour || r.trailer.Get("retry-after")[0] != fmt.Sprint(delay.Seconds()) {
			t.Errorf("RetryInfo says %v, the trailers %v", delay, r.trailer)
		}
		if len(r.header) != 0 || remaining(r.trailer) != "0" || !slices.Equal(r.trailer.Get("x-upgrade"), []string{"api"}) || r.trailer.Get("cache-control") != nil {
			t.Errorf("headers %v, trailers %v", r.header, r.trailer)
		}
	})
}

func TestMetadataMovesToTheTrailers(t *testing.T) {
	bothKinds(t, perHour("api", 5), nil, func(t *testing.T, call func(string) reply) {
		if r := call("unauthenticated"); r.Code() != codes.Unauthenticated || len(r.header) != 0 || remaining(r.trailer) != "4" {
			t.Errorf("failed call: %+v", r)
		}
		if r := call("send header"); r.Code() != codes.OK || r.header.Get("own") == nil || remaining(r.trailer) != "3" {
			t.Errorf("call that sends its own headers: %+v", r)
		}
	})
}

func TestRefusals(t *testing.T) {
	two := httpapi.WithCost(func(*http.Request) int64 { return 2 })
	denied := func(headers ...string) httpapi.Option {
		return httpapi.WithDenied(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for pair := range slices.Chunk(headers, 2) {
				w.Header().Set(pair[0], pair[1])
			}
		}))
	}
	for name, test := range map[string]struct {
		opts    []httpapi.Option
		code    codes.Code
		message string
	}{
		"waiting does not help": {[]httpapi.Option{two}, codes.ResourceExhausted, "waiting does not help"},
		"unknown policy":        {[]httpapi.Option{httpapi.WithPolicy("nö")}, codes.Internal, "policy"},
		"own handler":           {[]httpapi.Option{two, denied()}, codes.ResourceExhausted, "limit exceeded"},
		"own status":            {[]httpapi.Option{two, denied("Grpc-Status", "7", "Grpc-Message", "100%25 used")}, codes.PermissionDenied, "100% used"},
		"own status OK":         {[]httpapi.Option{two, denied("Grpc-Status", "0")}, codes.ResourceExhausted, "limit exceeded"},
	} {
		t.Run(name, func(t *testing.T) {
			bothKinds(t, perHour("api", 1), test.opts, func(t *testing.T, call func(string) reply) {
				if r := call("hi"); r.Code() != test.code || !strings.Contains(r.Message(), test.message) || r.retryDelay() != -1 {
					t.Errorf("got %+v with a retry delay of %v", r, r.retryDelay())
				}
			})
		})
	}
}

func TestRetryInfoFromADate(t *testing.T) {
	bothKinds(t, perHour("api", 1), []httpapi.Option{httpapi.WithRetryAfterDate()}, func(t *testing.T, call func(string) reply) {
		call("hi")
		if delay := call("hi").retryDelay(); delay < 50*time.Minute || delay > 61*time.Minute {
			t.Errorf("RetryInfo says %v", delay)
		}
	})
}

func TestClientWithARetryPolicyWaitsAsTold(t *testing.T) {
	perSecond := perHour("api", 1)
	perSecond.Limits[0].Period = time.Second
	// Without the server's delay, both attempts would fall into the same second.
	retry := grpc.WithDefaultServiceConfig(`{"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 2,
		"initialBackoff": "0.001s", "maxBackoff": "0.001s", "backoffMultiplier": 1, "retryableStatusCodes": ["RESOURCE_EXHAUSTED"]}}]}`)
	conn := serve(t, murmurategrpc.UnaryServerInterceptor(testnode.WithPolicies(t, perSecond), byKey), retry)
	for range 2 {
		if r := invoke(t.Context(), conn, "Say", "hi"); r.Code() != codes.OK {
			t.Errorf("got %+v", r)
		}
	}
}

func TestWhatKeysAndPoliciesSee(t *testing.T) {
	direct, err := httpapi.NewClientAddress(httpapi.ClientAddressOptions{TrustedProxies: []string{httpapi.NoProxies}})
	if err != nil {
		t.Fatal(err)
	}
	type call struct {
		method, message, authority string
		md                         []string
	}
	say := func(md ...string) call { return call{method: "Say", md: md} }
	byMessage := httpapi.ByFunc(func(r *http.Request) string { return murmurategrpc.Message(r).(*text).GetValue() })
	for name, test := range map[string]struct {
		key            httpapi.Key
		match          policy.Match
		limited, other call
	}{
		"metadata":        {key: byKey, limited: say("x-api-key", "a"), other: say("x-api-key", "b")},
		"binary metadata": {key: httpapi.ByHeader("id-bin"), limited: say("id-bin", "\x00\xff"), other: say("id-bin", "\x00\xff ")},
		"method":          {key: httpapi.ByPattern(), limited: say(), other: call{method: "Shout"}},
		"message":         {key: byMessage, limited: call{method: "Say", message: "a"}, other: call{method: "Say", message: "b"}},
		"authority":       {key: httpapi.ByHost(), limited: call{method: "Say", authority: "a.test"}, other: call{method: "Say", authority: "b.test"}},
		"path":            {key: byKey, match: policy.Match{Path: "/test.Echo/Sa*"}, limited: say(), other: call{method: "Shout"}},
		"peer":            {key: byKey, match: policy.Match{CIDRs: []string{"127.0.0.1/32"}}, limited: say("x-forwarded-for", "192.0.2.1"), other: say("x-api-key", "b")},
	} {
		t.Run(name, func(t *testing.T) {
			api := perHour("api", 1)
			api.Match = test.match
			conn := serve(t, murmurategrpc.UnaryServerInterceptor(testnode.WithPolicies(t, api), test.key, httpapi.WithClientAddress(direct)))
			var got []codes.Code
			for _, c := range []call{test.limited, test.other, test.limited} {
				got = append(got, invoke(metadata.AppendToOutgoingContext(t.Context(), c.md...), conn, c.method, c.message, grpc.CallAuthority(c.authority)).Code())
			}
			if want := []codes.Code{codes.OK, codes.OK, codes.ResourceExhausted}; !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

func TestCostAfter(t *testing.T) {
	seen := make(chan string, 1)
	cost := httpapi.WithCostAfter(func(status int, h http.Header, bytes int64, _ time.Duration) int64 {
		seen <- fmt.Sprint(status, " ", h.Get("Grpc-Status"), " ", bytes)
		return 10
	})
	large := strings.Repeat("x", 100_000)
	bothKinds(t, perHour("api", 100), []httpapi.Option{cost}, func(t *testing.T, call func(string) reply) {
		for message, want := range map[string]string{
			large:             fmt.Sprint("200 0 ", proto.Size(wrapperspb.String(large))),
			"unauthenticated": "401 16 0",
			"timeout":         "504 4 0",
			"panic":           "500 13 0",
		} {
			call(message)
			if got := <-seen; got != want {
				t.Errorf("%.20s: the cost function saw %s, want %s", message, got, want)
			}
		}
		if r := call("hi"); remaining(r.header) != "59" {
			t.Errorf("after four calls at 10 and an estimate of 1: %+v", r)
		}
		<-seen
	})
}

func TestPanicReleasesTheSlot(t *testing.T) {
	bothKinds(t, oneAtATime(), nil, func(t *testing.T, call func(string) reply) {
		a := call("panic").Code()
		b := call("hi").Code()
		c := call("hi").Code()
		if a != codes.Internal || b != codes.OK || c != codes.OK {
			t.Errorf("got %v, %v, %v", a, b, c)
		}
	})
}

func TestStreamHoldsItsSlotUntilTheClientLeaves(t *testing.T) {
	node := testnode.WithPolicies(t, oneAtATime())
	conn := serve(t, murmurategrpc.UnaryServerInterceptor(node, byKey), murmurategrpc.StreamServerInterceptor(node, byKey))
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	stream := openChat(ctx, t, conn)
	stream.SendMsg(wrapperspb.String("hi"))
	if err := stream.RecvMsg(new(text)); err != nil {
		t.Fatal(err)
	}
	if a, b := invoke(t.Context(), conn, "Say", "hi").Code(), chat(t, conn).Code(); a != codes.ResourceExhausted || b != a {
		t.Errorf("while the stream is open: %v and %v", a, b)
	}
	leave()
	testkit.Eventually(t, "the slot is free", func() bool { return invoke(t.Context(), conn, "Say", "hi").Code() == codes.OK })
}

func TestChainedInterceptorsReportEachLimitOnce(t *testing.T) {
	node := testnode.WithPolicies(t, perHour("wide", 10), perHour("narrow", 1))
	conn := serve(t,
		murmurategrpc.UnaryServerInterceptor(node, byKey, httpapi.WithPolicy("wide")),
		murmurategrpc.UnaryServerInterceptor(node, byKey, httpapi.WithPolicy("narrow")))
	for _, md := range []metadata.MD{invoke(t.Context(), conn, "Say", "hi").header, invoke(t.Context(), conn, "Say", "hi").trailer} {
		if state := md.Get("ratelimit"); len(state) != 1 || !strings.Contains(state[0], "wide") || !strings.Contains(state[0], "narrow") || remaining(md) != "0" {
			t.Errorf("got %v", md)
		}
	}
}

func TestMessagesAreChecked(t *testing.T) {
	node := testnode.WithPolicies(t, oneAtATime(), perHour("letters", 5))
	letters := httpapi.WithCost(func(r *http.Request) int64 { return int64(len(murmurategrpc.Message(r).(*text).GetValue())) })
	conn := serve(t,
		murmurategrpc.StreamServerInterceptor(node, byKey, httpapi.WithPolicy("slots")),
		murmurategrpc.MessageServerInterceptor(node, byKey, httpapi.WithPolicy("letters"), letters))
	r := chat(t, conn, "ab", "cd", "ef", "g")
	if !slices.Equal(r.texts, []string{"ab", "cd"}) || r.Code() != codes.ResourceExhausted || r.retryDelay() <= 0 || len(r.trailer.Get("retry-after")) != 1 {
		t.Errorf("got %+v", r)
	}
	if r := chat(t, conn, "h"); r.Code() != codes.OK { // neither "g" nor the end of a stream is charged
		t.Errorf("the last unit: %+v", r)
	}
}

func TestLeakyBucketPacesMessages(t *testing.T) {
	paced := policy.Policy{Name: "paced", Limits: []limiter.Limit{{Algorithm: limiter.LeakyBucket, Count: 20, Period: time.Second, Burst: 5}}}
	conn := serve(t, murmurategrpc.MessageServerInterceptor(testnode.WithPolicies(t, paced), byKey))
	began := time.Now()
	if r := chat(t, conn, "a", "b", "c", "d"); r.Code() != codes.OK || len(r.texts) != 4 || time.Since(began) < 140*time.Millisecond {
		t.Errorf("got %+v after %v", r, time.Since(began))
	}
}

// undecided is a Checker whose failure mode denies.
type undecided struct{ httpapi.Checker }

func (undecided) Check(context.Context, policy.Request) (policy.Decision, error) {
	return policy.Decision{Result: limiter.Result{Source: limiter.SourceFailClosed}, OnUnreachable: policy.Deny}, context.DeadlineExceeded
}

func TestOutageIsUnavailable(t *testing.T) {
	conn := serve(t, murmurategrpc.UnaryServerInterceptor(undecided{testnode.WithPolicies(t)}, byKey))
	if r := invoke(t.Context(), conn, "Say", "hi"); r.Code() != codes.Unavailable {
		t.Errorf("got %+v", r)
	}
}

func TestRemoteClient(t *testing.T) {
	perMethod := perHour("api", 2)
	perMethod.Key = []string{"path"}
	c := remote(t, testnode.WithPolicies(t, perMethod, oneAtATime()))
	wait := httpapi.WithConcurrency(30 * time.Second)
	conn := serve(t, murmurategrpc.UnaryServerInterceptor(c, byKey, wait), murmurategrpc.StreamServerInterceptor(c, byKey, wait))
	panicked := invoke(t.Context(), conn, "Say", "panic")
	unary := invoke(t.Context(), conn, "Say", "hi")
	stream := chat(t, conn, "hi")
	if panicked.Code() != codes.Internal || unary.Code() != codes.OK || stream.Code() != codes.OK {
		t.Errorf("got %v, %v, %v", panicked, unary, stream)
	}
	if r := invoke(t.Context(), conn, "Say", "hi"); r.Code() != codes.ResourceExhausted || r.retryDelay() < 50*time.Minute {
		t.Errorf("got %+v", r)
	}
}
