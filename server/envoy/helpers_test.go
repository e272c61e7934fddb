package envoy_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/server/envoy"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

// service is a server with the generated client, connected in memory. Tests run on virtual time,
// which starts on Saturday, 1 January 2000 at 00:00 UTC, so no window ends by accident.
type service struct {
	t        *testing.T
	server   *envoy.Server
	listener *bufconn.Listener
	served   chan error
	conn     *grpc.ClientConn
	client   rls.RateLimitServiceClient
}

// run gives test a lone node that serves descriptors in the domain "d".
func run(t *testing.T, settings envoy.Settings, descriptors string, test func(t *testing.T, s *service)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, testnode.Start(t, murmurate.Options{}), envoy.Options{Settings: settings})
		s.load(descriptors)
		test(t, s)
	})
}

func serve(t *testing.T, n *murmurate.Node, o envoy.Options) *service {
	t.Helper()
	o.Engine = (*node.Node)(n).Engine()
	s := &service{t: t, server: envoy.New(o), listener: bufconn.Listen(64 << 10)}
	s.served = make(chan error, 1)
	go func() { s.served <- s.server.Serve(s.listener) }()
	t.Cleanup(s.server.Close)
	s.conn = s.dial()
	s.client = rls.NewRateLimitServiceClient(s.conn)
	return s
}

func (s *service) dial(options ...grpc.DialOption) *grpc.ClientConn {
	s.t.Helper()
	conn, err := grpc.NewClient("passthrough:///127.0.0.1", append([]grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return s.listener.DialContext(ctx) }),
	}, options...)...)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func compile(o rules.Options, files ...string) (*rules.Set, error) {
	configs := make([]rules.Config, len(files))
	for i, file := range files {
		var err error
		configs[i], err = rules.Parse(fmt.Sprintf("%d.yaml", i), []byte(file))
		if err != nil {
			return nil, err
		}
	}
	return rules.New(configs, o)
}

// reload does what the daemon does: an error keeps the old rules.
func (s *service) reload(o rules.Options, files ...string) error {
	set, err := compile(o, files...)
	if err == nil {
		s.server.SetRules(set)
	}
	return err
}

func fileOf(descriptors string) string { return "domain: d\ndescriptors:\n" + descriptors }

func (s *service) load(descriptors string) {
	s.t.Helper()
	if err := s.reload(rules.Options{}, fileOf(descriptors)); err != nil {
		s.t.Fatal(err)
	}
}

type descriptor = common.RateLimitDescriptor

// desc makes a descriptor of "key=value,key=value".
func desc(entries string) *descriptor {
	d := new(descriptor)
	for entry := range strings.SplitSeq(entries, ",") {
		key, value, _ := strings.Cut(entry, "=")
		d.Entries = append(d.Entries, &common.RateLimitDescriptor_Entry{Key: key, Value: value})
	}
	return d
}

func costing(entries string, hits uint64) *descriptor {
	d := desc(entries)
	d.HitsAddend = wrapperspb.UInt64(hits)
	return d
}

func refunding(entries string, hits uint64) *descriptor {
	d := costing(entries, hits)
	d.IsNegativeHits = true
	return d
}

func overriding(entries string, amount uint32, unit typev3.RateLimitUnit) *descriptor {
	d := desc(entries)
	d.Limit = &common.RateLimitDescriptor_RateLimitOverride{RequestsPerUnit: amount, Unit: unit}
	return d
}

func request(descriptors ...*descriptor) *rls.RateLimitRequest {
	return &rls.RateLimitRequest{Domain: "d", Descriptors: descriptors}
}

func (s *service) call(r *rls.RateLimitRequest) *rls.RateLimitResponse {
	s.t.Helper()
	response, err := s.client.ShouldRateLimit(s.t.Context(), r)
	if err != nil {
		s.t.Fatal(err)
	}
	return response
}

// summary returns the overall code, then each status's code and "remaining/limit".
func summary(r *rls.RateLimitResponse) string {
	parts := make([]string, len(r.GetStatuses()))
	for i, s := range r.GetStatuses() {
		parts[i] = s.GetCode().String()
		if s.GetCurrentLimit() != nil || s.GetLimitRemaining() != 0 {
			parts[i] += fmt.Sprint(" ", s.GetLimitRemaining())
		}
		if l := s.GetCurrentLimit(); l != nil {
			parts[i] += fmt.Sprint("/", l.GetRequestsPerUnit())
		}
	}
	return strings.ReplaceAll(r.GetOverallCode().String()+": "+strings.Join(parts, ", "), "OVER_LIMIT", "OVER")
}

// expect sends descriptors and compares the summary of the answer.
func (s *service) expect(want string, descriptors ...*descriptor) *rls.RateLimitResponse {
	s.t.Helper()
	return s.expectOf(want, request(descriptors...))
}

func (s *service) expectOf(want string, r *rls.RateLimitRequest) *rls.RateLimitResponse {
	s.t.Helper()
	response := s.call(r)
	if got := summary(response); got != want {
		s.t.Errorf("%v\n got %s\nwant %s", r, got, want)
	}
	return response
}

// expectReset also compares the first status's time until reset.
func (s *service) expectReset(want string, reset time.Duration, d *descriptor) {
	s.t.Helper()
	if got := s.expect(want, d).GetStatuses()[0].GetDurationUntilReset().AsDuration(); got != reset {
		s.t.Errorf("%v: reset in %v, want %v", d, got, reset)
	}
}

func (s *service) expectError(code codes.Code, text string, r *rls.RateLimitRequest) {
	s.t.Helper()
	_, err := s.client.ShouldRateLimit(s.t.Context(), r)
	wantStatus(s.t, err, code, text)
}

func wantStatus(t *testing.T, err error, code codes.Code, text string) {
	t.Helper()
	if got := status.Convert(err); got.Code() != code || !strings.Contains(got.Message(), text) {
		t.Errorf("got %v, want %v with %q", err, code, text)
	}
}

const day = 24 * time.Hour

// twoLimits gives each value of a 2 a minute, and each value of b 5.
const twoLimits = `
- {key: a, rate_limit: {unit: minute, requests_per_unit: 2}}
- {key: b, rate_limit: {unit: minute, requests_per_unit: 5}}
`
