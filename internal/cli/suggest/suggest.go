package suggest

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/cli/replay"
	"github.com/murmurate/murmurate/policy"
)

const (
	// singleName is the name of the policy when there are no routes.
	singleName = "suggested"
	// maxRequests keeps the positions of a series within 32 bits.
	maxRequests = math.MaxInt32
	// routeSample is about how many requests of a large log decide what the routes are.
	routeSample = 500_000
	// Below these, a result has a warning.
	enoughRequests = 100
	enoughSpan     = refillsPerLog * idealRefill
)

// Options say what to suggest.
type Options struct {
	// Key is the key of the policies, with one entry for each part.
	Key []string
	// Spare is the share of clients that are denied nothing. It is above 0.
	Spare Percent
	// Headroom is added to each rate and burst.
	Headroom Percent
	// PerRoute asks for a policy for each of the busiest routes, and one for the rest.
	PerRoute bool
	// HTTP says how a node finds a client's address.
	HTTP *config.HTTP
}

// Fields returns what Suggest reads of a record. An error is about the key.
func (o *Options) Fields() (accesslog.SortFields, error) {
	keep, err := keyFields(o.Key)
	if err != nil {
		return keep, err
	}
	if keep.Path && o.PerRoute {
		return keep, errors.New("path already gives each path its own counter: remove it, or --per-route")
	}
	request, err := replay.NewRequest(o.HTTP)
	if err != nil {
		return keep, err
	}
	keep.Method = true
	keep.Path = keep.Path || o.PerRoute
	keep.Headers = slices.Concat(keep.Headers, request.Headers(), replay.NewAddressCheck(o.HTTP).Headers())
	return keep, nil
}

// Log is the requests to fit.
type Log struct {
	// Len is their number, at least 1.
	Len int64
	// Each visits them in time order. It may be called twice. The label says what the pass is for.
	Each func(label string, visit func(*accesslog.Record) error) error
}

// Suggest returns limits for the requests of log. The options must have passed Fields.
func Suggest(log Log, o Options) (*Result, error) {
	if log.Len > maxRequests {
		return nil, fmt.Errorf("the logs have more than %d requests: use a shorter period", maxRequests)
	}
	request, err := replay.NewRequest(o.HTTP)
	if err != nil {
		return nil, err
	}
	r := &Result{Key: o.Key, Spare: o.Spare, Headroom: o.Headroom, HTTP: addressSettings(o.HTTP), Warnings: []string{}}
	r.Policies = []Policy{{Name: singleName}}
	if o.PerRoute {
		if err := r.findRoutes(log, request); err != nil {
			return nil, err
		}
	}
	t, err := r.collect(log, request, replay.NewAddressCheck(o.HTTP))
	if err != nil {
		return nil, err
	}
	r.fit(t)
	return r, nil
}

func (r *Result) findRoutes(log Log, request *replay.Request) error {
	var tree pathTree
	random := rand.New(rand.NewPCG(0, 0)) //nolint:gosec // the same logs must give the same routes
	err := log.Each("finding routes", func(record *accesslog.Record) error {
		if random.Int64N(log.Len) < routeSample {
			request.Set(record)
			tree.add(request.Path())
		}
		return nil
	})
	if routes := tree.routes(); len(routes) > 0 {
		r.Policies = routePolicies(routes)
	} else {
		r.warn("no route has enough requests for a limit of its own, so one policy covers all paths")
	}
	return err
}

// collect keys and matches the requests as r's policies do.
func (r *Result) collect(log Log, request *replay.Request, addresses *replay.AddressCheck) (*traffic, error) {
	set, err := r.policySet()
	if err != nil {
		return nil, err
	}
	index := make(map[string]int)
	for i, name := range set.Names() {
		index[name] = i
	}
	t := &traffic{routes: make([]routeTraffic, len(r.Policies))}
	coverage := newKeyCoverage(r.Key)
	var applied []policy.Applied
	err = log.Each("measuring", func(record *accesslog.Record) (err error) {
		r.Requests++
		if r.Requests == 1 {
			r.From = record.Time
		}
		r.To = record.Time
		request.Set(record)
		applied, err = set.Match(applied[:0], request, policy.MatchOptions{})
		if err != nil {
			return err
		}
		key := ""
		routes := routeSet(0)
		for i := range applied {
			if a := &applied[i]; !a.Exempt {
				key = a.Key
				routes |= 1 << index[a.Plan.Policy().Name]
			}
		}
		coverage.add(key)
		addresses.Add(request)
		t.add(nanoseconds(record.Time), key, routes)
		return nil
	})
	if err != nil {
		return nil, err
	}
	warnings, err := coverage.check()
	r.Warnings = append(r.Warnings, warnings...)
	if w := addresses.ProxyWarning(); w != "" && coverage.byAddress {
		r.Warnings = append(r.Warnings, w)
	}
	t.group()
	return t, err
}

// nanoseconds is t on the limiter's clock, whose range is the years 1823 to 2116.
func nanoseconds(t time.Time) int64 {
	const bound = 1 << 62 / int64(time.Second)
	return min(max(t.Unix(), -bound), bound)*int64(time.Second) + int64(t.Nanosecond())
}

// policySet returns r's policies with a placeholder limit.
func (r *Result) policySet() (*policy.Set, error) {
	var policies []policy.Policy
	for _, p := range r.Policies {
		compiled := policy.Default()
		compiled.Name = p.Name
		compiled.Key = r.Key
		compiled.Match.Path = p.Path
		if len(p.Exempt) > 0 {
			compiled.Exempt = []policy.Exemption{{Paths: p.Exempt}}
		}
		policies = append(policies, compiled)
	}
	return policy.NewSet(policies...)
}

// fit gives r's policies their limits and figures, and drops those without requests.
func (r *Result) fit(t *traffic) {
	span := r.To.Sub(r.From)
	limits, undetermined := findLimits(t, r.Spare, span)
	for i, l := range limits {
		r.Policies[i].Tightest = l.export()
		limits[i] = limit{l.rate.plus(r.Headroom), (whole + r.Headroom).of(l.burst)}
	}
	var denied []Denied
	r.Clients = t.clients
	r.Denied, denied = t.replay(limits)
	var few, open []string
	for i := range r.Policies {
		p := &r.Policies[i]
		route := &t.routes[i]
		p.Limit = limits[i].export()
		p.Denied = denied[i]
		p.Requests = route.requests
		p.Clients = route.clients
		p.Use = route.use.percentiles(route.clients)
		if p.Requests == 0 {
			continue
		}
		if r.Spare < whole && r.Spare.rest(p.Clients) == 0 {
			few = append(few, p.Name)
		}
		if undetermined[i] {
			open = append(open, p.Name)
		}
	}
	r.Policies = slices.DeleteFunc(r.Policies, func(p Policy) bool { return p.Requests == 0 })
	if r.Requests < enoughRequests || span < enoughSpan {
		r.warn("too little data: the logs have %s in %v; use logs that include your busiest hours", plural(r.Requests, "request"), span.Round(time.Second))
	}
	if len(few) > 0 {
		r.warn("policy %s: too few clients to leave out %v of them, so the busiest client sets the limit", strings.Join(few, ", "), whole-r.Spare)
	}
	if len(open) > 0 {
		r.warn("policy %s: the logs do not determine the rate, because most clients sent only one burst; use longer logs, or choose the rate yourself", strings.Join(open, ", "))
	}
	if last := r.Policies[len(r.Policies)-1]; last.Path != "" {
		r.warn("every logged request is on one of the routes, so there is no policy for other paths")
	}
}

func (r *Result) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}
