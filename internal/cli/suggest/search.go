package suggest

import (
	"math"
	"sort"
	"time"
)

// Many pairs of rate and burst spare the same clients: more of one makes up for less of the
// other. The search chooses among them by the time in which the rate refills the burst.
const (
	// idealRefill is that of a limit written as N/min with the default burst.
	idealRefill = time.Minute
	// maxRefill bounds the refill time. Clients that come only once need no rate at all.
	maxRefill = time.Hour
	// refillsPerLog shortens the ideal for a short log. A burst that held much of the log's
	// traffic would hide the rate that steady clients need.
	refillsPerLog = 20
	// shareSteps is the resolution at which routes divide the clients that may be denied.
	shareSteps = 32
)

// search finds a limit for each route.
//
// Limits are acceptable if they spare the wanted share of all clients together, and of each
// route's clients. Without the second rule, a route that only the heaviest clients use would
// get the lowest limit there is.
type search struct {
	*traffic
	spare          Percent
	ideal, longest time.Duration // refill times
}

// findLimits returns acceptable limits in which no burst can be lowered, and no rate either
// unless it is marked as undetermined. span is the length of the log.
func findLimits(t *traffic, spare Percent, span time.Duration) (limits []limit, undetermined []bool) {
	s := search{
		traffic: t, spare: spare,
		ideal:   min(max(span/refillsPerLog, time.Second), idealRefill),
		longest: min(max(span, time.Second), maxRefill),
	}
	limits = s.evenLimits()
	for i := range limits {
		limits[i] = s.choose(s.acceptable(limits, i))
	}
	// A later choice can spare clients that an earlier route had to allow for. From here on
	// limits only fall, so one that is tight stays tight.
	undetermined = make([]bool, len(limits))
	for i := range limits {
		ok := s.acceptable(limits, i)
		limits[i], undetermined[i] = s.lowestRate(lowestBurst(limits[i], ok).burst, ok)
	}
	return limits, undetermined
}

// evenLimits returns acceptable limits that deny about the same share of each route's clients.
func (s *search) evenLimits() []limit {
	limits := make([]limit, len(s.routes))
	if len(limits) == 1 {
		return limits // there is nothing to divide, and choose needs only the other routes' limits
	}
	try := func(step int) bool {
		for i := range s.routes {
			r := &s.routes[i]
			allowed := s.spare.rest(r.clients) * (shareSteps - step) / shareSteps
			limits[i] = s.balanced(r.within(allowed, allowed, nil))
		}
		_, denied := s.deniedByOthers(limits, -1)
		return denied <= s.spare.rest(s.clients)
	}
	try(sort.Search(shareSteps, try)) // at shareSteps nobody is denied
	return limits
}

// acceptable returns the test of a limit for one route, while the others keep theirs.
func (s *search) acceptable(limits []limit, route int) func(limit) bool {
	r := &s.routes[route]
	others, denied := s.deniedByOthers(limits, route)
	return r.within(s.spare.rest(r.clients), s.spare.rest(s.clients)-denied, others)
}

// deniedByOthers marks and counts the clients that are denied on any route but one.
func (s *search) deniedByOthers(limits []limit, route int) (denied []bool, count int) {
	denied = make([]bool, s.clients)
	for i, l := range limits {
		if i == route {
			continue
		}
		for client := range s.routes[i].denied(l) {
			if !denied[client] {
				denied[client] = true
				count++
			}
		}
	}
	return denied, count
}

// within returns a test of whether a limit denies at most allowed clients, of which at most
// allowedNew are not marked in known. known may be nil.
func (r *routeTraffic) within(allowed, allowedNew int, known []bool) func(limit) bool {
	return func(l limit) bool {
		all := 0
		unknown := 0
		for client := range r.denied(l) {
			all++
			if known == nil || !known[client] {
				unknown++
			}
			if all > allowed || unknown > allowedNew {
				return false
			}
		}
		return true
	}
}

// balanced returns the lowest limit with the ideal refill time that is ok.
func (s *search) balanced(ok func(limit) bool) limit {
	with := func(r rate) limit { return limit{r, int64(math.Ceil(r.in(s.ideal)))} }
	return with(firstRate(func(r rate) bool { return ok(with(r)) }))
}

// choose returns the tight limit whose refill time is nearest to the ideal. Bursts are whole
// numbers, so there is one on each side of it.
func (s *search) choose(ok func(limit) bool) limit {
	slower, undetermined := s.lowestRate(lowestBurst(s.balanced(ok), ok).burst, ok)
	if slower.burst == 1 {
		return slower
	}
	faster, _ := s.lowestRate(slower.burst-1, ok)
	distance := func(l limit) float64 { return math.Abs(math.Log(l.refill() / s.ideal.Seconds())) }
	furthest := distance(slower)
	if undetermined {
		furthest = math.Log(float64(maxRefill / idealRefill))
	}
	if distance(faster) < furthest && ok(faster) {
		return faster
	}
	return slower
}

// lowestBurst lowers the burst of l, which is ok, as far as it stays ok.
func lowestBurst(l limit, ok func(limit) bool) limit {
	l.burst = 1 + int64(sort.Search(int(l.burst-1), func(i int) bool { return ok(limit{l.rate, int64(i + 1)}) }))
	return l
}

// lowestRate returns the lowest rate that is ok with burst and refills it within s.longest.
// It is undetermined if only the second condition keeps it from being lower. The result is
// not ok if no rate is.
func (s *search) lowestRate(burst int64, ok func(limit) bool) (l limit, undetermined bool) {
	l = limit{firstRate(func(r rate) bool { return r.in(s.longest) >= float64(burst) && ok(limit{r, burst}) }), burst}
	return l, ok(limit{l.rate.before(), burst})
}
