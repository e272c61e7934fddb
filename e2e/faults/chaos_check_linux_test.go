package faults

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

const (
	// chaosLimit is above 10, so that shares divide it.
	chaosLimit = 20
	// chaosWindow is short because a conserved partition that loses every copy
	// denies all calls for that long.
	chaosWindow   = 2 * time.Minute
	chaosPolicies = `policies:
  - name: login
    match: {path: /login}
    limits: [{algorithm: sliding_log, rate: 5/min}]
  - name: available
    match: {path: /available}
    limits: [{algorithm: fixed_window, rate: 20/2min, align: first}]
  - name: conserve
    match: {path: /conserve}
    on_cut: conserve
    limits: [{algorithm: fixed_window, rate: 20/2min, align: first}]
`
	// chaosQuotas follow chaosPolicies on the nodes that have a disk.
	chaosQuotas = `  - name: durable
    match: {path: /durable}
    deny_status: 429
    limits: [{algorithm: quota, rate: 20/24h, align: first}]
  - name: shared
    match: {path: /shared}
    on_unreachable: share
    deny_status: 429
    limits: [{algorithm: quota, rate: 20/24h, align: first}]
`
)

// chaosLimited are the policies whose keys are asked for beyond their limit.
// The last two are the same quota, without and with on_unreachable: share.
var chaosLimited = []string{"available", "conserve", "durable", "shared"}

// How many times an available limit may be admitted; see design/ownership.md.
const (
	exactFactor    = 1   // joins and leaves
	twoWayFactor   = 1.5 // a two-way split
	sharesFactor   = 2   // the counter and all shares: a many-way split, a crash, a late owner
	shiftingFactor = 3   // a shifting split, or several faults in a key's window
)

const (
	// What is admitted from replicationLag before a fault until noticedWithin
	// after it is on top of the bounds: it may not have reached the replica.
	replicationLag = 200 * time.Millisecond
	noticedWithin  = time.Second
	// reconcileWithin is how long a healthy cluster may take to reconcile.
	reconcileWithin = 3 * time.Second
	// provisionalAfter is how long a side without a quorum waits before it admits
	// available limits in full.
	provisionalAfter = 14 * time.Second
)

func stamp(t time.Time) string { return t.Format("15:04:05.000") }

// chaosCall is one check and its answer.
type chaosCall struct {
	policy, key, process string
	first                bool // it is the key's only call
	live                 bool // the process was neither stalled nor told to end
	byClient             bool // the process has no disk
	sent, done           time.Time
	status               int
	allowed              bool
	remaining            int64
	source               string
	err                  error
}

func (c chaosCall) String() string {
	text := fmt.Sprintf("%s +%v %s/%s via %s: %d allowed=%t remaining=%d source=%s live=%t", stamp(c.sent),
		c.done.Sub(c.sent).Round(100*time.Microsecond), c.policy, c.key, c.process, c.status, c.allowed, c.remaining, c.source, c.live)
	if c.err != nil {
		text += fmt.Sprintf(" error=%q", c.err)
	}
	return text
}

func (c chaosCall) failed() bool { return c.err != nil || strings.HasPrefix(c.source, "fail_") }

func (c chaosCall) ordinary() bool { return c.policy == "login" || c.policy == "available" }

// ranOutOfTime reports whether a node has refused the call after a wait. The shortest is that in the queue,
// for a caller that states no timeout.
func (c chaosCall) ranOutOfTime() bool {
	const shortestWait = 500 * time.Millisecond
	return c.status == http.StatusServiceUnavailable && c.source == "fail_closed" && c.done.Sub(c.sent) >= shortestWait
}

func (c chaosCall) fromShare() bool { return c.source == "share" }

// missedOwner reports whether the call had to do without its owner, or waited as for a takeover.
func (c chaosCall) missedOwner() bool {
	const shortestTakeover = 200 * time.Millisecond
	return c.failed() || c.fromShare() || c.source == "standby" || c.done.Sub(c.sent) >= shortestTakeover
}

func (c chaosCall) overlaps(from, to time.Time) bool {
	return !c.done.Before(from) && !c.sent.After(to)
}

func listCalls(calls []chaosCall) string {
	var b strings.Builder
	for _, c := range calls {
		fmt.Fprintf(&b, "  %v\n", c)
	}
	return b.String()
}

// chaosFault is one fault, from its beginning until the cluster is healthy.
type chaosFault struct {
	kind                 string
	began, ended, healed time.Time
	onsets               []time.Time // when nodes lost contact
	factor               float64
	killed               int
	killedAll            bool
	clientShare          int  // what a client may admit by itself: the limit divided by the number of all nodes
	sides                int  // of a split, in its last shape; 0 for other faults
	slow                 bool // all nodes stayed alive and connected
	flood                bool // of keys or requests
	disklessOnly         bool // it left the nodes with a disk alone
	hashing              bool // applications used up the CPU of their nodes
}

func (f *chaosFault) String() string { return f.kind + " at " + stamp(f.began) }

// during reports whether the fault affects any time between from and to.
func (f *chaosFault) during(from, to time.Time) bool {
	return !to.Before(f.began) && (f.healed.IsZero() || from.Before(f.healed.Add(noticedWithin)))
}

// forbidsShares reports whether shares excuse no excess during the fault, because they are for an owner
// that does not answer. In a busy application, on_unreachable: share still prefers a share to a long wait.
func (f *chaosFault) forbidsShares(policy string) bool {
	return f.flood || (f.hashing && policy != "shared")
}

func (f *chaosFault) isHashing() bool { return f.hashing }

// provisionalBy reports whether the fault is a split whose sides may have formed
// provisional groups by t.
func (f *chaosFault) provisionalBy(t time.Time) bool {
	earliest := f.began.Add(provisionalAfter)
	healedEarlier := !f.healed.IsZero() && f.healed.Before(earliest)
	return f.sides > 0 && !healedEarlier && !t.Before(earliest)
}

// chaosRecord is what happened in a run.
type chaosRecord struct {
	calls      []chaosCall // in the order of their answers
	faults     []*chaosFault
	timeline   []string
	fresh      []string            // what new keys got at the end
	violations map[string][]string // by rule
}

func (r *chaosRecord) violate(rule, format string, args ...any) {
	if r.violations == nil {
		r.violations = make(map[string][]string)
	}
	r.violations[rule] = append(r.violations[rule], fmt.Sprintf(format, args...))
}

func (r *chaosRecord) faultsDuring(from, to time.Time) []*chaosFault {
	return slices.DeleteFunc(slices.Clone(r.faults), func(f *chaosFault) bool { return !f.during(from, to) })
}

// check adds the violations of these rules to r, and returns a summary:
//
//   - A live node answers every check of an ordinary limit, and admits a key's first.
//   - No quota check fails because nodes are throttled or flooded, or because those without a disk fail.
//   - In a busy application, a check may get 503 once it has waited, but few do.
//   - An available limit stays within availableBounds.
//   - Conserved and durable limits are never exceeded.
//   - A shared quota is exceeded only by what shares admit, and within availableBounds.
//   - Callers notice each split, and each crash or stall of at least noticedWithin.
//   - At least a quarter of each policy's keys reach their limit, so that its bound is tested.
//
// Keys that fall under a documented exception are counted apart.
func (r *chaosRecord) check() string {
	var b strings.Builder
	r.summarizeFaults(&b)
	r.checkEffects()
	r.checkRefusals(&b)
	fmt.Fprintf(&b, "\n%-10s %8s %8s %8s %14s %16s %9s\n", "policy", "checks", "admitted", "by share", "failed (live)", "first calls", "slowest")
	for _, policy := range append([]string{"login"}, chaosLimited...) {
		r.checkCalls(&b, policy)
	}
	fmt.Fprintf(&b, "\n%-10s %6s %9s %11s %14s   %s\n", "policy", "keys", "at limit", "over limit", "most admitted", "keys under an exception")
	for _, policy := range chaosLimited {
		r.checkKeys(&b, policy)
	}
	if len(r.fresh) > 0 {
		fmt.Fprintf(&b, "\nat the end, fresh keys got, of %d: %s\n", chaosLimit, strings.Join(r.fresh, ", "))
	}
	return b.String()
}

func (r *chaosRecord) summarizeFaults(b *strings.Builder) {
	counts := make(map[string]int)
	slowest := make(map[string]time.Duration)
	for _, f := range r.faults {
		counts[f.kind]++
		slowest[f.kind] = max(slowest[f.kind], f.healed.Sub(f.ended))
	}
	fmt.Fprintf(b, "\n%-15s %5s %17s\n", "fault", "count", "slowest recovery")
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(b, "%-15s %5d %17v\n", kind, counts[kind], slowest[kind].Round(time.Millisecond))
	}
}

// checkEffects requires that callers noticed the faults that took nodes out of contact for a while.
// Throttling, hashing and floods check their own effect. When all nodes have exited, the load has none to call.
func (r *chaosRecord) checkEffects() {
	for _, f := range r.faults {
		mustShow := len(f.onsets) > 0 && !f.killedAll && f.ended.Sub(f.began) >= noticedWithin
		noticed := func(c chaosCall) bool { return c.overlaps(f.began, f.ended) && c.missedOwner() }
		if mustShow && !slices.ContainsFunc(r.calls, noticed) {
			r.violate("fault had no effect", "%v: the owners answered every call at once", f)
		}
	}
}

// checkRefusals bounds the checks that fail while applications hash. Their wait has a bound, and several
// applications on two cores can exceed any. A check that must be stored takes more steps and has less overtime.
func (r *chaosRecord) checkRefusals(b *strings.Builder) {
	fmt.Fprintln(b)
	for _, kind := range []struct {
		name        string
		ordinary    bool
		mostPercent int
	}{{"ordinary", true, 2}, {"conserved or durable", false, 10}} {
		var calls, refused int
		for _, c := range r.calls {
			if c.ordinary() == kind.ordinary && r.hashedDuring(c) {
				calls++
				if c.failed() {
					refused++
				}
			}
		}

		fmt.Fprintf(b, "%d of %d %s checks were refused in busy applications\n", refused, calls, kind.name)
		if 100*refused > kind.mostPercent*calls {
			r.violate("many refusals in a busy application", "%d of %d %s checks", refused, calls, kind.name)
		}
	}
}

func (r *chaosRecord) hashedDuring(c chaosCall) bool {
	return slices.ContainsFunc(r.faults, func(f *chaosFault) bool { return f.hashing && c.overlaps(f.began, f.ended) })
}

func (r *chaosRecord) checkCalls(b *strings.Builder, policy string) {
	var calls, admitted, shared, failed, first, firstDenied int
	var slowest time.Duration
	for _, c := range r.calls {
		if c.policy != policy {
			continue
		}
		calls++
		if c.live {
			slowest = max(slowest, c.done.Sub(c.sent))
		}
		if c.first {
			first++
		}
		switch {
		case c.failed() && c.live:
			failed++
			faults := r.faultsDuring(c.sent, c.done)
			switch {
			case c.ranOutOfTime() && slices.ContainsFunc(faults, (*chaosFault).isHashing):
				// checkRefusals bounds these.
			case c.ordinary():
				r.violate("ordinary check failed", "%v, during %v", c, faults)
			case len(faults) == 1 && faults[0].disklessOnly && !c.byClient:
				r.violate("check failed because of a node without a disk", "%v, during %v", c, faults)
			case len(faults) == 1 && faults[0].slow && policy != "conserve":
				r.violate("quota check failed on slow nodes", "%v, during %v", c, faults)
			}
		case c.allowed:
			admitted++
			if c.fromShare() {
				shared++
			}
		case c.first && !c.failed():
			firstDenied++
			r.violate("first call denied", "%v, during %v", c, r.faultsDuring(c.sent, c.done))
		}
	}
	if calls > 0 && admitted == 0 {
		r.violate("nothing admitted", "%s: none of %d checks", policy, calls)
	}
	fmt.Fprintf(b, "%-10s %8d %8d %8d %14s %16s %9v\n", policy, calls, admitted, shared,
		fmt.Sprintf("%d, %.1f%%", failed, acceptance.Percent(failed, max(calls, 1))),
		fmt.Sprintf("%d of %d", first-firstDenied, first), slowest.Round(time.Millisecond))
}

func (r *chaosRecord) checkKeys(b *strings.Builder, policy string) {
	byKey := make(map[string][]chaosCall)
	var keys []string
	for _, c := range r.calls {
		if c.policy == policy && !c.first {
			if byKey[c.key] == nil {
				keys = append(keys, c.key)
			}
			byKey[c.key] = append(byKey[c.key], c)
		}
	}
	type figures struct{ keys, full, over, most int }
	byException := map[string]*figures{"": {}}
	for _, key := range keys {
		admitted, exception := r.checkKey(byKey[key])
		if byException[exception] == nil {
			byException[exception] = &figures{}
		}
		f := byException[exception]
		f.keys++
		f.most = max(f.most, admitted)
		switch {
		case admitted == chaosLimit:
			f.full++
		case admitted > chaosLimit:
			f.over++
		}
	}
	f := byException[""]
	if reached := f.full + f.over; 4*reached < f.keys {
		r.violate("bound not tested", "%s: only %d of %d keys reached their limit", policy, reached, f.keys)
	}
	fmt.Fprintf(b, "%-10s %6d %9d %11d %14d", policy, f.keys, f.full, f.over, f.most)
	for _, exception := range slices.Sorted(maps.Keys(byException))[1:] {
		f := byException[exception]
		fmt.Fprintf(b, "   %s: %d, %d over the limit, at most %d", exception, f.keys, f.over, f.most)
	}
	b.WriteString("\n")
}

// checkKey checks the bound after each admission of one key, so that a later
// fault excuses no earlier excess. It returns the key's admissions, and the
// exception that ended the checking, if any.
func (r *chaosRecord) checkKey(calls []chaosCall) (count int, exception string) {
	admitted := slices.DeleteFunc(slices.Clone(calls), func(c chaosCall) bool { return !c.allowed })
	began := slices.MinFunc(calls, func(a, b chaosCall) int { return a.sent.Compare(b.sent) }).sent
	for i, last := range admitted {
		sofar := admitted[:i+1]
		faults := r.faultsDuring(began, last.done)
		if exception := exceptionFor(sofar, faults); exception != "" {
			return len(admitted), exception
		}
		bound := chaosLimit
		counterBound := chaosLimit
		switch {
		case last.policy == "available":
			bound, counterBound = availableBounds(sofar, faults)
		case last.policy == "shared" && slices.ContainsFunc(sofar, chaosCall.fromShare):
			bound, _ = availableBounds(sofar, faults)
		}
		byCounter := len(slices.DeleteFunc(slices.Clone(sofar), chaosCall.fromShare))
		if len(sofar) > bound || byCounter > counterBound {
			r.violate(last.policy+" limit exceeded", "%s: key %s was admitted %d times (bound %d), %d of them not from shares (bound %d), during %v\n%s",
				stamp(last.done), last.key, len(sofar), bound, byCounter, counterBound, faults, listCalls(calls))
			break
		}
	}
	return len(admitted), ""
}

// exceptionFor names the exception in design/ownership.md that applies to a key
// with these admissions, or returns "". None applies to durable limits, because
// no fault loses more than one disk.
func exceptionFor(admitted []chaosCall, faults []*chaosFault) string {
	policy := admitted[0].policy
	for _, f := range faults {
		if policy != "durable" && policy != "shared" && f.killed > 1 {
			return "every copy may be lost"
		}
		unreconciled := func(c chaosCall) bool { return c.fromShare() && c.overlaps(f.began.Add(-reconcileWithin), f.began) }
		if policy == "conserve" && f.killed > 0 && slices.ContainsFunc(admitted, unreconciled) {
			return "unreconciled escrow may be lost"
		}
	}
	return ""
}

// faultFactor returns how many times a key's limit may have been admitted because of
// faults, up to and including the call last.
func faultFactor(last chaosCall, faults []*chaosFault) float64 {
	factor := float64(exactFactor)
	furtherSides := 0.0 // those that admit the whole limit, beyond the first of each split
	for _, f := range faults {
		factor = max(factor, f.factor)
		// A provisional group decides no quotas, so a shared quota stays with its shares.
		if last.policy == "available" && f.provisionalBy(last.done) {
			furtherSides += float64(f.sides - 1)
		}
	}
	severalFaults := len(faults) > 1 && factor > exactFactor
	if severalFaults || factor == shiftingFactor {
		// A side need not know what was admitted before it took its present shape.
		return shiftingFactor + furtherSides
	}
	return max(factor, exactFactor+furtherSides)
}

// availableBounds returns how often a key of an available limit may have been
// admitted: in all, and by its counter rather than from shares.
func availableBounds(admitted []chaosCall, faults []*chaosFault) (all, byCounter int) {
	factor := faultFactor(admitted[len(admitted)-1], faults)
	split := slices.ContainsFunc(faults, func(f *chaosFault) bool { return f.sides > 0 })
	unnoticed := 0
	sharers := make(map[string]bool)
	for _, c := range admitted {
		inFault := false
		mustWait := false
		atOnset := false
		for _, f := range faults {
			inFault = inFault || (f.factor > exactFactor && f.during(c.sent, c.done))
			mustWait = mustWait || (f.forbidsShares(c.policy) && f.during(c.sent, c.done))
			for _, onset := range f.onsets {
				atOnset = atOnset || c.overlaps(onset.Add(-replicationLag), onset.Add(noticedWithin))
			}
		}
		if atOnset || lostInBusyTakeover(c, admitted, faults) {
			unnoticed++
		}
		hasClientShare := c.byClient && slices.ContainsFunc(faults, func(f *chaosFault) bool { return f.during(c.sent, c.done) })
		if c.fromShare() && (inFault || (!mustWait && !hasClientShare)) {
			sharers[c.process] = true // each may admit a first call beyond its share
			if !inFault {
				factor = max(factor, sharesFactor) // the owner was late
			}
		}
	}
	byOwners := int(factor*chaosLimit) + len(sharers) + unnoticed
	all = byOwners + withinClientShares(admitted, faults)
	if split {
		return all, byOwners // a side without a copy opens a counter of its own
	}
	return all, chaosLimit + unnoticed
}

// withinClientShares returns how many of the admissions came from the shares of clients during faults, up to
// one share for each client and fault. The factors cover only owners, because clients do not pool their shares.
func withinClientShares(admitted []chaosCall, faults []*chaosFault) (count int) {
	type share struct {
		process string
		fault   *chaosFault
	}
	used := make(map[share]int)
	for _, c := range admitted {
		i := slices.IndexFunc(faults, func(f *chaosFault) bool { return f.during(c.sent, c.done) })
		if i < 0 || !c.byClient || !c.fromShare() {
			continue
		}
		if s := (share{c.process, faults[i]}); used[s] < s.fault.clientShare {
			used[s]++
			count++
		}
	}
	return count
}

// lostInBusyTakeover reports whether c is one of the last admissions of an owner that hashing has silenced.
// A load that begins at once looks like a stall, so the standby can take over without those charges.
func lostInBusyTakeover(c chaosCall, admitted []chaosCall, faults []*chaosFault) bool {
	for _, f := range faults {
		byStandby := func(next chaosCall) bool { return next.source == "standby" && next.overlaps(f.began, f.ended) }
		first := slices.IndexFunc(admitted, byStandby)
		if !f.hashing || first < 0 || c.source != "owner" {
			continue
		}
		takeover := admitted[first].done
		if c.overlaps(takeover.Add(-noticedWithin), takeover) && c.overlaps(f.began.Add(-replicationLag), f.ended) {
			return true
		}
	}
	return false
}

func TestChaosCheck(t *testing.T) {
	t.Parallel()
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	// admit returns n admissions of one key.
	admit := func(policy, source string, second, n int) []chaosCall {
		call := chaosCall{policy: policy, key: "k", process: "p1", live: true, sent: at(second), done: at(second), allowed: true, source: source}
		return slices.Repeat([]chaosCall{call}, n)
	}
	fault := func(factor float64, killed int) []*chaosFault {
		return []*chaosFault{{began: at(10), onsets: []time.Time{at(10)}, healed: at(20), factor: factor, killed: killed}}
	}
	split := fault(twoWayFactor, 0)
	kill := fault(sharesFactor, 1)
	killTwo := fault(sharesFactor, 2)
	flood := fault(exactFactor, 0)
	flood[0].flood = true
	hashing := fault(exactFactor, 0)
	hashing[0].hashing = true
	hashing[0].onsets = nil
	hashing[0].ended = at(19)
	refuse := func(seconds int) []chaosCall {
		call := chaosCall{policy: "available", key: "k", live: true, sent: at(12), done: at(12 + seconds)}
		call.status = http.StatusServiceUnavailable
		call.source = "fail_closed"
		return []chaosCall{call}
	}
	refuseQuota := refuse(2)
	refuseQuota[0].policy = "durable"
	firstCalls := slices.Repeat([]chaosCall{{policy: "login", first: true, allowed: true, sent: at(15), done: at(15)}}, 100)
	split[0].sides = 2
	longSplit := fault(twoWayFactor, 0)
	longSplit[0].sides = 2
	longSplit[0].healed = at(30)
	endedSplit := fault(twoWayFactor, 0)
	endedSplit[0].ended = at(19)
	isolated := fault(exactFactor, 0)
	isolated[0].disklessOnly = true
	isolated[0].clientShare = 3
	byClient := func(n int) []chaosCall {
		calls := admit("available", "share", 15, n)
		for i := range calls {
			calls[i].byClient = true
		}
		return calls
	}
	spent := func(policy string, more ...[]chaosCall) []chaosCall {
		return slices.Concat(admit(policy, "owner", 1, chaosLimit), slices.Concat(more...))
	}
	for name, tc := range map[string]struct {
		calls  []chaosCall
		faults []*chaosFault
		want   string
	}{
		"exact":                    {spent("available"), nil, ""},
		"excess without a fault":   {spent("available", admit("available", "owner", 2, 1)), nil, "available limit exceeded"},
		"excess before the fault":  {spent("available", admit("available", "owner", 2, 1), admit("available", "share", 15, 1)), killTwo, "available limit exceeded"},
		"share of a late owner":    {spent("available", admit("available", "share", 5, 1)), flood, ""},
		"share in a flood":         {spent("available", admit("available", "share", 15, 1)), flood, "available limit exceeded"},
		"share while hashing":      {spent("available", admit("available", "share", 15, 1)), hashing, "available limit exceeded"},
		"quota while hashing":      {spent("shared", admit("shared", "share", 15, 1)), hashing, ""},
		"takeover in hashing":      {slices.Concat(admit("available", "owner", 10, 1), admit("available", "standby", 11, chaosLimit)), hashing, ""},
		"takeover forgets more":    {spent("available", admit("available", "standby", 11, 1)), hashing, "available limit exceeded"},
		"excess of a busy owner":   {admit("available", "owner", 10, chaosLimit+1), hashing, "available limit exceeded"},
		"late refusal in hashing":  {spent("available", firstCalls, refuse(2)), hashing, ""},
		"refusal without a wait":   {spent("available", firstCalls, refuse(0)), hashing, "ordinary check failed"},
		"many late refusals":       {spent("available", refuse(2)), hashing, "many refusals in a busy application"},
		"many refused quotas":      {spent("durable", refuseQuota), hashing, "many refusals in a busy application"},
		"late refusal in a flood":  {spent("available", firstCalls, refuse(2)), flood, "ordinary check failed"},
		"split within the bound":   {spent("available", admit("available", "share", 15, 11)), split, ""},
		"split beyond the bound":   {spent("available", admit("available", "share", 15, 12)), split, "available limit exceeded"},
		"split not yet noticed":    {spent("available", admit("available", "share", 10, 3), admit("available", "share", 15, 11)), split, ""},
		"whole on each side":       {spent("available", admit("available", "owner", 25, chaosLimit)), longSplit, ""},
		"more than whole":          {spent("available", admit("available", "owner", 25, chaosLimit+1)), longSplit, "available limit exceeded"},
		"whole too early":          {spent("available", admit("available", "owner", 23, chaosLimit)), longSplit, "available limit exceeded"},
		"whole after healing":      {spent("available", admit("available", "owner", 25, chaosLimit)), split, "available limit exceeded"},
		"quota in a long split":    {spent("shared", admit("shared", "share", 25, 12)), longSplit, "shared limit exceeded"},
		"count lost in a crash":    {spent("available", admit("available", "owner", 30, 1)), kill, "available limit exceeded"},
		"conserve in a split":      {spent("conserve", admit("conserve", "share", 15, 1)), split, "conserve limit exceeded"},
		"conserve without copies":  {spent("conserve", admit("conserve", "owner", 30, 1)), killTwo, ""},
		"escrow lost":              {slices.Concat(admit("conserve", "share", 9, 1), admit("conserve", "owner", 30, chaosLimit)), kill, ""},
		"durable after a crash":    {spent("durable", admit("durable", "owner", 30, 1)), killTwo, "durable limit exceeded"},
		"shared quota in a split":  {spent("shared", admit("shared", "share", 15, 11)), split, ""},
		"shares beyond the bound":  {spent("shared", admit("shared", "share", 15, 12)), split, "shared limit exceeded"},
		"shared quota lost":        {spent("shared", admit("shared", "owner", 30, 1)), killTwo, "shared limit exceeded"},
		"share of a client":        {spent("available", byClient(3)), isolated, ""},
		"beyond a client's share":  {spent("available", byClient(4)), isolated, "available limit exceeded"},
		"quota fails for a client": {spent("durable", refuseQuota), isolated, "check failed because of a node without a disk"},
		"limit never reached":      {admit("conserve", "owner", 1, chaosLimit-1), nil, "bound not tested"},
		"split that shows":         {spent("available", admit("available", "share", 15, 1)), endedSplit, ""},
		"split without effect":     {admit("available", "owner", 15, chaosLimit), endedSplit, "fault had no effect"},
		"first call denied":        {spent("available", []chaosCall{{policy: "available", first: true, live: true}}), killTwo, "first call denied"},
		"failure on a live node":   {spent("available", []chaosCall{{policy: "available", key: "x", live: true, err: errors.New("EOF")}}), kill, "ordinary check failed"},
		"failure on a dying node":  {spent("available", []chaosCall{{policy: "available", first: true, err: errors.New("EOF")}}), kill, ""},
	} {
		r := chaosRecord{calls: tc.calls, faults: tc.faults}
		r.check()
		if got := strings.Join(slices.Sorted(maps.Keys(r.violations)), ", "); got != tc.want {
			t.Errorf("%s: violations %q, want %q", name, got, tc.want)
		}
	}
}
