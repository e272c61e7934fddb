package share

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// spent denies a call of cost 3 for an hour, and one of cost 2 for a minute.
var spent = limiter.Result{Remaining: 1, NextUnit: time.Minute, RetryAfter: time.Hour}

func takeThree(subject limiter.Subject) *limiter.Call {
	call, _ := clustertest.Take(subject, limiter.PerHour(10))
	call.Charges[0].Cost = 3
	return call
}

// hear gives s the answer to a call that was made age ago.
func hear(s *Share, call *limiter.Call, r limiter.Result, age time.Duration) {
	now := s.clock.Now().Mono
	s.Heard(call, []limiter.Result{r}, now-int64(age), now)
}

func TestWhatEndsADenial(t *testing.T) {
	t.Parallel()
	type step func(*Share, *limiter.Call)
	room := limiter.Result{Allowed: true, Remaining: 7}
	cost := func(n int64) step { return func(_ *Share, c *limiter.Call) { c.Charges[0].Cost = n } }
	sleep := func(d time.Duration) step { return func(*Share, *limiter.Call) { time.Sleep(d) } }
	owner := func(r limiter.Result, age time.Duration) step {
		return func(s *Share, c *limiter.Call) { hear(s, c, r, age) }
	}
	failed := func(op limiter.Op, charged int64) step {
		return func(s *Share, c *limiter.Call) {
			now := s.clock.Now().Mono
			s.Heard(&limiter.Call{Op: op, Subject: c.Subject, Charges: c.Charges, Charged: charged}, nil, now, now)
		}
	}
	replica := func(s *Share, c *limiter.Call) { s.Learn(c, []limiter.Result{room}) }
	slots := func(_ *Share, c *limiter.Call) { c.Charges[0].Limit.Algorithm = limiter.Concurrency }
	raise := func(_ *Share, c *limiter.Call) { c.Charges[0].Limit.Count = 30 }
	purge := func(s *Share, c *limiter.Call) { s.PurgeDenials(c.Charges[0].Origin) }
	localReset := func(s *Share, c *limiter.Call) { s.ForgetDenials(&limiter.Call{Op: limiter.Reset, Subject: c.Subject}) }
	pool := func(r limiter.Result) step {
		return func(s *Share, c *limiter.Call) { s.HeardPool(c, []limiter.Result{r}, s.clock.Now().Mono) }
	}
	denial := owner(spent, 0)
	pause := owner(limiter.Result{Cooling: true, Remaining: 9, NextUnit: time.Hour, RetryAfter: time.Hour}, 0)

	for name, row := range map[string]struct {
		steps    []step
		admitted int
	}{
		"before the retry time":     {[]step{denial, sleep(59 * time.Minute)}, 0},
		"at the retry time":         {[]step{denial, sleep(time.Hour)}, 1},
		"higher cost":               {[]step{denial, cost(4)}, 0},
		"smaller cost that fits":    {[]step{denial, cost(1)}, 1},
		"smaller cost, too large":   {[]step{denial, cost(2)}, 0},
		"smaller cost, next unit":   {[]step{denial, cost(2), sleep(time.Minute)}, 1},
		"smaller cost in a pause":   {[]step{pause, cost(1)}, 0},
		"a used-up pool":            {[]step{pool(spent), sleep(time.Minute), replica}, 0},
		"room in the pool":          {[]step{pool(spent), pool(room)}, 1},
		"room at the owner again":   {[]step{pool(spent), owner(room, 0)}, 1},
		"a pool after the owner":    {[]step{denial, pool(spent), pool(room)}, 0},
		"raised limit":              {[]step{denial, raise}, 1},
		"reset":                     {[]step{denial, failed(limiter.Reset, 0)}, 1},
		"reset as the new owner":    {[]step{denial, localReset}, 1},
		"reset during the call":     {[]step{failed(limiter.Reset, 0), owner(spent, time.Second)}, 1},
		"reset before the call":     {[]step{failed(limiter.Reset, 0), denial}, 0},
		"purge":                     {[]step{denial, purge}, 1},
		"refund":                    {[]step{denial, failed(limiter.Refund, 0)}, 1},
		"settlement for less":       {[]step{denial, failed(limiter.Settle, 5)}, 1},
		"settlement for more":       {[]step{denial, failed(limiter.Settle, 1)}, 0},
		"later admission":           {[]step{denial, owner(room, 0)}, 1},
		"overlapping admission":     {[]step{denial, owner(room, time.Second)}, 0},
		"admission of the rest":     {[]step{denial, cost(1), owner(limiter.Result{Allowed: true}, 0), cost(3)}, 0},
		"small admission with room": {[]step{denial, cost(1), owner(room, 0), cost(3)}, 1},
		"admitted repeat":           {[]step{denial, owner(limiter.Result{Allowed: true, Repeated: true}, 0)}, 0},
		"replica that may lag":      {[]step{denial, replica}, 0},
		"fresher replica":           {[]step{denial, sleep(3 * time.Second), replica}, 1},
		"slots":                     {[]step{slots, denial}, 1},
		"contended":                 {[]step{owner(limiter.Result{Contended: true, RetryAfter: time.Hour}, 0)}, 1},
		"reused ID":                 {[]step{owner(limiter.Result{Repeated: true, RetryAfter: limiter.Never}, 0)}, 1},
		"denied by a pool":          {[]step{owner(limiter.Result{Source: limiter.SourceShare, RetryAfter: time.Hour}, 0)}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShareFixture(t, "a", "b", "c").share
				call := takeThree(limiter.Subject{Hi: 1})
				for _, do := range row.steps {
					do(s, call)
				}
				results := make([]limiter.Result, 1)
				if got := admitted(t, s, call, results, 1); got != row.admitted {
					t.Errorf("admitted %d, want %d: %+v", got, row.admitted, results[0])
				}
			})
		})
	}
}

// The share hears only some of a key's calls, and never denies one that the owner admits.
func TestRememberedDenialsMatchTheOwner(t *testing.T) {
	t.Parallel()
	algorithms := slices.DeleteFunc(limiter.Algorithms(), func(a limiter.Algorithm) bool { return a == limiter.Concurrency })
	s := newShareFixture(t, "a", "b", "c").share
	owner := limiter.NewNodeTable(limiter.TableOptions{})
	now := int64(time.Hour)
	repeated := 0
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		limit := limiter.Limit{Algorithm: algorithms[seed%5], Count: 1 + random.Int64N(9), Period: 3 * time.Second, Burst: 4}
		if seed%5 > 1 {
			limit.Burst = 0
		}
		call, results := clustertest.Take(limiter.Subject{Hi: seed, Lo: 1}, limit)
		call.Charges[0].Cooldown = time.Duration(random.IntN(3)) * time.Second
		call.TTL = time.Second
		for range 200 {
			now += random.Int64N(int64(300 * time.Millisecond))
			call.Charges[0].Cost = random.Int64N(5)
			call.Op = limiter.Take
			if others := []limiter.Op{limiter.Peek, limiter.Reset, limiter.Refund, limiter.Pause}; random.IntN(8) == 0 {
				call.Op = others[random.IntN(len(others))]
			}
			testkit.Must(t, owner.Do(limiter.At(now), call, results))
			if s.Denies(call, now) {
				repeated++
				if results[0].Allowed {
					t.Fatalf("seed %d: the share denies %+v, which the owner admits", seed, call.Charges[0])
				}
			}
			if lowers(call) || random.IntN(2) == 0 {
				s.Heard(call, results, now, now)
			}
		}
	}
	if repeated < 5000 {
		t.Errorf("only %d denials were repeated", repeated)
	}
}

func TestFloodOfDenialsSparesOtherPolicies(t *testing.T) {
	t.Parallel()
	for name, flood := range map[string]func(i int) (limiter.Origin, uint32){
		"one policy":             func(int) (limiter.Origin, uint32) { return limiter.OriginPolicy, 2 },
		"invented inline limits": func(i int) (limiter.Origin, uint32) { return limiter.OriginInline, uint32(i) },
	} {
		s := newShareFixture(t, "a", "b", "c").share
		random := rand.New(rand.NewPCG(1, 1))
		deny := func(hi uint64, origin limiter.Origin, group uint32) *limiter.Call {
			call := takeThree(limiter.Subject{Hi: hi, Lo: random.Uint64()})
			call.Charges[0].Origin = origin
			call.Charges[0].Group = group
			hear(s, call, spent, 0)
			return call
		}

		// All logins have the same hash, and most arrive when the store is full.
		var logins []*limiter.Call
		for i := range 30_000 {
			if i%500 == 0 {
				logins = append(logins, deny(7, limiter.OriginPolicy, 1))
			}
			origin, group := flood(i)
			deny(random.Uint64(), origin, group)
		}
		for i, call := range logins {
			if admitted(t, s, call, make([]limiter.Result, 1), 1) != 0 {
				t.Errorf("%s: login %d was admitted", name, i)
			}
		}
		keys := 0
		for i := range s.denials {
			keys += len(s.denials[i].keys)
		}
		if keys != maxDeniedKeys {
			t.Errorf("%s: %d keys are remembered", name, keys)
		}
	}
}

func TestDeniedCounterStaysDenied(t *testing.T) {
	t.Parallel()
	subject := limiter.Subject{Hi: 1, Lo: 2}
	hour := keyspace.Expiry{When: keyspace.ExpireAfter, Millis: time.Hour.Milliseconds()}
	callOf := func(op keyspace.CounterOp) *limiter.Call {
		return new(limiter.NewUpdate(limiter.OriginRedis, subject, []keyspace.CounterOp{op}))
	}
	run := func(p keyspace.Program) func(*Share) {
		return func(s *Share) { hear(s, new(limiter.NewExecute(subject.Lo, &p)), limiter.Result{}, 0) }
	}
	events := map[string]func(*Share){
		"nothing": func(*Share) { time.Sleep(time.Minute) },
		"expiry":  func(*Share) { time.Sleep(time.Hour) },
		"delete":  func(s *Share) { hear(s, callOf(keyspace.CounterOp{Kind: keyspace.OpDelete}), limiter.Result{}, 0) },
		"flush":   run(keyspace.Program{Control: keyspace.Control{Action: keyspace.Flush}}),
		"script":  run(keyspace.Program{Keys: []uint64{subject.Hi}}),
		"owner": func(s *Share) {
			hear(s, callOf(keyspace.CounterOp{Result: keyspace.CounterResult{TTL: keyspace.MissingCounter}}), limiter.Result{}, 0)
		},
		"replica": func(s *Share) {
			time.Sleep(3 * time.Second)
			s.Learn(callOf(keyspace.CounterOp{Result: keyspace.CounterResult{TTL: keyspace.MissingCounter}}), nil)
		},
	}
	for name, op := range map[string]keyspace.CounterOp{
		"envoy":    {Kind: keyspace.OpAdd, Value: 1, DenyFrom: 3, Expiry: hour},
		"bounded":  {Kind: keyspace.OpAdd, Value: 1, Flags: keyspace.Bounded, Max: 2, Expiry: hour},
		"throttle": {Kind: keyspace.OpThrottle, Value: int64(time.Hour), Max: int64(2 * time.Hour)},
	} {
		for event, happen := range events {
			synctest.Test(t, func(t *testing.T) {
				s := newShareFixture(t, "a", "b", "c").share
				call := callOf(op)
				var state keyspace.CounterState
				for range 3 {
					state, call.Counter[0].Result = op.Apply(state, s.clock.Now().Wall)
					hear(s, call, limiter.Result{Allowed: true}, 0)
				}
				happen(s)
				call = callOf(op)
				testkit.Must(t, s.Do(call, make([]limiter.Result, 1), false))
				if got := &call.Counter[0]; got.Denied() != (event == "nothing") {
					t.Errorf("%s after %s: %+v", name, event, got.Result)
				}
			})
		}
	}
}

// BenchmarkHeard measures what the remembered denials add to a forwarded check.
func BenchmarkHeard(b *testing.B) {
	for _, row := range []struct {
		name   string
		result limiter.Result
		step   uint64
	}{{"admitted", limiter.Result{Allowed: true}, 1}, {"denied", spent, 0}, {"flood", spent, 1}} {
		b.Run(row.name, func(b *testing.B) {
			s := new(Share)
			call := takeThree(limiter.Subject{})
			results := []limiter.Result{row.result}
			b.ReportAllocs()
			for b.Loop() {
				call.Subject.Hi += row.step
				s.Denies(call, 1)
				s.Heard(call, results, 1, 2)
			}
		})
	}
}
