package integration

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var linearizableSeeds = flag.Uint64("linearizable-seeds", 2, "number of seeds that TestLinearizable runs")

const (
	modelLimit     = 20
	modelKeys      = 4 // per policy
	callersPerNode = 4
	// modelPeriod is so long that no unit comes back during a run, and no
	// bucket lends tokens.
	modelPeriod = 24 * time.Hour
)

func modelPolicies() []policy.Policy {
	window := limiter.Limit{Algorithm: limiter.FixedWindow, Count: modelLimit, Period: modelPeriod, Align: limiter.AlignFirst}
	bucket := limiter.Limit{Algorithm: limiter.TokenBucket, Count: modelLimit, Period: modelPeriod}
	log := limiter.Limit{Algorithm: limiter.SlidingLog, Count: modelLimit, Period: modelPeriod}
	quota := monthly.Limits[0]
	quota.Count = modelLimit
	return []policy.Policy{
		{Name: "available-window", Limits: []limiter.Limit{window}},
		{Name: "available-bucket", Limits: []limiter.Limit{bucket}},
		{Name: "conserve-window", Limits: []limiter.Limit{window}, OnCut: policy.Conserve},
		{Name: "conserve-log", Limits: []limiter.Limit{log}, OnCut: policy.Conserve},
		{Name: "durable", Limits: []limiter.Limit{quota}},
	}
}

type counterOp string

const (
	opTake  counterOp = "take"
	opPeek  counterOp = "peek"
	opReset counterOp = "reset"
)

type counterInput struct {
	node, policy, key string
	op                counterOp
	cost              int64
}

type counterOutput struct {
	allowed   bool
	remaining int64
}

// counterModel is one counter used by one caller. Its state is the units used.
var counterModel = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, output any) (bool, any) {
		used := state.(int64)
		in := input.(counterInput)
		if in.op == opReset {
			used = 0
		}
		allowed := used+in.cost <= modelLimit
		if allowed && in.op == opTake {
			used += in.cost
		}
		return output == counterOutput{allowed, modelLimit - used}, used
	},
}

// history records the operations on each counter.
type history struct {
	// clock orders calls and returns. Virtual time would not: many events share
	// an instant, and the checker could reorder them.
	clock atomic.Int64

	mu       sync.Mutex
	counters map[string][]porcupine.Operation
	cached   int
}

// do runs one operation on n and records it.
func (h *history) do(t *testing.T, n *testcluster.Node, in counterInput) {
	var d policy.Decision
	var err error
	call := h.clock.Add(1)
	if in.op == opReset {
		d, err = resetAtOnce(t.Context(), n.Node, in.policy, in.key)
	} else {
		d, err = n.Check(t.Context(), policy.Request{Policy: in.policy, Key: in.key, Cost: in.cost, Peek: in.op == opPeek})
	}
	op := porcupine.Operation{Input: in, Call: call, Output: counterOutput{d.Allowed, d.Remaining}, Return: h.clock.Add(1)}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err != nil || !d.Source.Whole():
		t.Errorf("%+v in a healthy cluster: source %v, error %v", in, d.Source, err)
	case d.Source == limiter.SourceDeniedCache && !d.Allowed && in.op == opTake:
		// A remembered denial may be a second old. It changes no counter, so the
		// history is complete without it.
		h.cached++
	default:
		name := in.policy + "/" + in.key
		h.counters[name] = append(h.counters[name], op)
	}
}

// startCallers calls n from several goroutines until stop is called.
func (h *history) startCallers(t *testing.T, n *testcluster.Node, seed uint64) (stop func()) {
	var stopped atomic.Bool
	var callers sync.WaitGroup
	list := modelPolicies()
	for i := range uint64(callersPerNode) {
		rng := rand.New(rand.NewPCG(seed, i))
		callers.Go(func() {
			for !stopped.Load() {
				in := counterInput{
					node: n.Name(), policy: list[rng.IntN(len(list))].Name, key: fmt.Sprint("k", rng.IntN(modelKeys)),
					op: opTake, cost: 1 + rng.Int64N(6),
				}
				switch rng.IntN(10) {
				case 0:
					in.op = opReset
					in.cost = 1
				case 1, 2:
					in.op = opPeek
				}
				h.do(t, n, in)
				time.Sleep(time.Duration(1+rng.IntN(10)) * time.Millisecond)
			}
		})
	}
	return sync.OnceFunc(func() { stopped.Store(true); callers.Wait() })
}

// recordHistory calls every node while nodes join (+1) and leave (-1) in order.
// The seed fixes the operations, the leaving nodes and the jitter, but not how
// goroutines are scheduled.
func recordHistory(t *testing.T, seed uint64, changes []int) *history {
	h := &history{counters: make(map[string][]porcupine.Operation)}
	o := testcluster.Options{Policies: modelPolicies(), Seed: seed, Disks: true}
	testcluster.RunWith(t, 3, o, func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(500*time.Microsecond, 1500*time.Microsecond)
		time.Sleep(2 * time.Second)
		rng := rand.New(rand.NewPCG(seed, 0))
		stops := make(map[string]func())
		defer func() {
			for _, stop := range stops {
				stop()
			}
		}()
		for _, n := range c.Nodes() {
			stops[n.Name()] = h.startCallers(t, n, rng.Uint64())
		}
		time.Sleep(300 * time.Millisecond)
		for _, change := range changes {
			if change > 0 {
				n := c.Start(c.FreshName(), testcluster.NodeOptions{})
				c.Await(patience, "the new node to be ready", func() bool { return n.Readiness().Ready })
				stops[n.Name()] = h.startCallers(t, n, rng.Uint64())
			} else {
				// As in a server, checks go on while the node drains and end before it closes.
				n := c.Nodes()[rng.IntN(len(c.Nodes()))]
				if err := n.Drain(t.Context()); err != nil {
					t.Errorf("drain %s: %v", n.Name(), err)
				}
				stops[n.Name()]()
				c.Stop(n.Name())
			}
			c.Await(patience, "the nodes to agree", c.Agree)
			time.Sleep(time.Duration(100+rng.IntN(300)) * time.Millisecond)
		}
	})
	return h
}

func checkLinearizable(ops []porcupine.Operation) porcupine.CheckResult {
	return porcupine.CheckOperationsTimeout(counterModel, ops, patience)
}

// describeViolation lists the operations around the first one that the longest
// legal order leaves out.
func describeViolation(ops []porcupine.Operation) string {
	slices.SortFunc(ops, func(a, b porcupine.Operation) int { return int(a.Call - b.Call) })
	_, info := porcupine.CheckOperationsVerbose(counterModel, ops, patience)
	legal := 0
	for _, order := range info.PartialLinearizations()[0] {
		legal = max(legal, len(order))
	}
	var b strings.Builder
	for _, op := range ops[max(legal-10, 0):min(legal+10, len(ops))] {
		fmt.Fprintf(&b, "[%d, %d] %+v: %+v\n", op.Call, op.Return, op.Input, op.Output)
	}
	return b.String()
}

// Through joins and leaves, each counter of a healthy cluster behaves as if it
// were a single counter in one process.
func TestLinearizable(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for seed := range *linearizableSeeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			h := recordHistory(t, seed, []int{+1, -1, +1, +1, -1, -1})
			total := 0
			denied := 0
			for _, ops := range h.counters {
				total += len(ops)
				for _, op := range ops {
					if !op.Output.(counterOutput).allowed {
						denied++
					}
				}
			}
			for _, p := range modelPolicies() {
				t.Run(p.Name, func(t *testing.T) {
					for key := range modelKeys {
						ops := h.counters[fmt.Sprint(p.Name, "/k", key)]
						if result := checkLinearizable(ops); result != porcupine.Ok {
							t.Fatalf("the history of k%d is %s near:\n%s", key, result, describeViolation(ops))
						}
					}
				})
			}
			t.Logf("checked %d operations, %d of them denied; left out %d remembered denials", total, denied, h.cached)
			if total < 1000 || denied < total/20 || h.cached > total {
				t.Error("the run checked too little")
			}
		})
	}
}

func TestTamperedHistoryIsNotLinearizable(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	h := recordHistory(t, 0, nil)
	// ending appends steps that do not overlap to a counter's recorded history.
	ending := func(name string, steps ...porcupine.Operation) []porcupine.Operation {
		for i := range steps {
			steps[i].Call = h.clock.Add(1)
			steps[i].Return = h.clock.Add(1)
		}
		return slices.Concat(h.counters[name], steps)
	}
	step := func(op counterOp, cost int64, allowed bool, remaining int64) porcupine.Operation {
		return porcupine.Operation{Input: counterInput{op: op, cost: cost}, Output: counterOutput{allowed, remaining}}
	}
	reset := step(opReset, 1, true, modelLimit)
	take := step(opTake, modelLimit-5, true, 5)
	for name, ops := range h.counters {
		if result := checkLinearizable(ending(name, reset, take, step(opTake, 6, false, 5))); result != porcupine.Ok {
			t.Fatalf("%s: the correct history is %s", name, result)
		}
		changed := slices.Clone(ops)
		changed[len(ops)/2].Output = counterOutput{allowed: false, remaining: modelLimit}
		for fault, tampered := range map[string][]porcupine.Operation{
			"a false denial":  changed,
			"a lost charge":   ending(name, reset, take, step(opTake, 1, true, modelLimit-1)),
			"a double charge": ending(name, reset, take, step(opTake, 1, true, 3)),
			"an excess":       ending(name, reset, take, step(opTake, 6, true, 0)),
			"a stale peek":    ending(name, reset, take, step(opPeek, 1, true, modelLimit)),
			"a lost reset":    ending(name, reset, take, reset, step(opPeek, 1, true, 5)),
		} {
			if result := checkLinearizable(tampered); result != porcupine.Illegal {
				t.Errorf("%s: the history with %s is %s, want it rejected", name, fault, result)
			}
		}
	}
	if len(h.counters) == 0 {
		t.Error("no operations were recorded")
	}
}
