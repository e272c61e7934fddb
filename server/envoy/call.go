package envoy

import (
	"context"
	"sync"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

// These have upstream's code, and begin with its messages.
var (
	errNoDomain      = status.Error(codes.Unknown, "rate limit domain must not be empty")
	errNoDescriptors = status.Error(codes.Unknown, "rate limit descriptor list must not be empty")
	errNoRules       = status.Error(codes.Unknown, "no rate limit configuration loaded: the node has not received its rules yet")
)

// call is one request in progress.
type call struct {
	engine   *decide.Engine
	settings *settings
	request  *rls.RateLimitRequest
	domain   domain
	pass     decide.Pass

	// The slices are reused. descriptors has one element for each of the request's.
	descriptors []descriptor
	commands    []decide.Command
	decisions   []decide.Decision
	text        []byte
}

var calls = sync.Pool{New: func() any { return new(call) }}

// maxPooledText keeps one long descriptor from staying in the pool.
const maxPooledText = 4 << 10

// treatment is what matching has decided to do with a descriptor.
type treatment uint8

const (
	// unmatched descriptors have no rule, or one that was replaced.
	unmatched treatment = iota
	unlimited
	// byCounter counts as upstream does, and byLimiter is for the opt-ins.
	byCounter
	byLimiter
	// refused replaces those two if the call gives up in the node's queue.
	refused
)

// descriptor is the state of one of the request's descriptors.
type descriptor struct {
	treatment treatment
	// rule is never nil. Without a configured rule it is noRule or overrideRule.
	rule *rules.Rule

	key    limiter.Subject
	group  uint32
	amount uint32
	window window
	cost   int64
	refund bool

	// Counting sets the rest. over ignores shadow mode.
	over      bool
	remaining uint32
	// reset is in whole seconds.
	reset  int64
	source limiter.Source
}

func (d *descriptor) counted() bool { return d.treatment >= byCounter }

// denies reports whether the descriptor's status is OVER_LIMIT.
func (d *descriptor) denies() bool { return d.over && !d.rule.Shadow }

func (s *Server) shouldRateLimit(ctx context.Context, request *rls.RateLimitRequest) (*rls.RateLimitResponse, error) {
	began := s.engine.Stopwatch()
	set := s.rules.Load()
	c := calls.Get().(*call)
	defer c.release()
	c.engine = s.engine
	c.settings = s.settings.Load()
	c.request = request
	c.domain = set.domain(request.GetDomain())

	if err := c.decide(ctx, set != nil); err != nil {
		c.reportFailure(ctx, began)
		return nil, err
	}
	over := c.overLimit()
	if c.has(refused) {
		c.reportFailure(ctx, began)
	} else {
		c.report(ctx, began, over)
	}
	return c.response(over), nil
}

// decide matches and counts the descriptors. A request that it refuses is not charged.
func (c *call) decide(ctx context.Context, loaded bool) error {
	if err := checkRequest(c.request); err != nil {
		return err
	}
	if !loaded {
		return errNoRules
	}
	if err := c.match(); err != nil {
		return err
	}
	return c.count(ctx)
}

func (c *call) release() {
	clear(c.descriptors)
	clear(c.decisions)
	if cap(c.text) > maxPooledText {
		c.text = nil
	}
	*c = call{descriptors: c.descriptors[:0], commands: c.commands[:0], decisions: c.decisions[:0], text: c.text}
	calls.Put(c)
}
