package main

import (
	"fmt"
	"slices"
	"strings"
)

const atMost, atLeast = "at most", "at least"

// aim is a bound that the median of a figure is to keep.
type aim struct {
	name     string
	measured series
	side     string
	bound    float64
}

func (a aim) reached() bool {
	if a.side == atMost {
		return a.measured.median() <= a.bound
	}
	return a.measured.median() >= a.bound
}

func (f figures) listAims() []aim {
	const hot, uniform, zipf, ns, allocs = "TakeHot/token_bucket", "TakeMillion/uniform", "TakeMillion/zipf", ": ns/op", ": allocs/op"
	take := func(name string) series { return f[name+ns].less(f["Harness"+ns]) }
	ratio := func(a, b, of string) series { return f[a+of].over(f[b+of]) }
	return []aim{
		{"take, hot key, ns", take(hot), atMost, 60},
		{"take, 1,000,000 keys, uniform, ns", take(uniform), atMost, 100},
		{"take, 1,000,000 keys, Zipf, ns", take(zipf), atMost, 70},
		{"take, allocations", slices.Concat(f[hot+allocs], f[uniform+allocs], f[zipf+allocs]).worst(), atMost, 0},
		{"takes of two processors / of one", ratio(uniform, uniform+"-2", ns), atLeast, 1.7},
		{"take among 10,000,000 keys / among 100,000", ratio("TakeAmong/10000000-2", "TakeAmong/100000-2", ns), atMost, 2},
		{"longest pause on the way to 10,000,000 keys, ms", f["TakeAmong/10000000-2: pause-ms"], atMost, 5},
		{"resident bytes per key, just filled", f[ours+bytesFilled], atMost, 80},
		{"resident bytes per key, 5 s later", f[ours+bytesRested], atMost, 80},
		{"one node: rate / trivial handler's", ratio(ours, floor, rate), atLeast, 0.8},
		{"one node: CPU / trivial handler's", ratio(ours, floor, cpu), atMost, 1.25},
		{"one node: rate / gubernator's over HTTP", ratio(ours, guberHTTP, rate), atLeast, 4.9},
		{"one node: rate / redis_rate's", ratio(ours, redisRate, rate), atLeast, 2.4},
		{"one node, batches: checks/s", f[oursBatch+rate], atLeast, 500_000},
		{"one node, batches: rate / gubernator's", ratio(oursBatch, guberBatch, rate), atLeast, 8},
		{"three nodes: CPU / one node's", ratio(ours3, ours, cpu), atMost, 1.4},
		{"three nodes: rate / gubernator's", ratio(ours3, guber3, rate), atLeast, 2.3},
		{"three nodes: CPU / gubernator's", ratio(ours3, guber3, cpu), atMost, 0.42},
		{"three nodes, batches: rate / gubernator's", ratio(ours3Batch, guber3Batch, rate), atLeast, 15},
		{"quiet: p50 forwarded / local", ratio(oursForwarded, oursLocal, p50), atMost, 2.5},
		{"quiet: gubernator's p50 forwarded / ours", ratio(guberForwarded, oursForwarded, p50), atLeast, 5},
		{"ShouldRateLimit: rate / empty gRPC handler's", ratio(oursEnvoy, emptyGRPC, rate), atLeast, 0.8},
		{hotExcess + ", worst run", f[hotExcess].worst(), atMost, 0},
		{hotNoHop, f[hotNoHop], atLeast, 90},
		{hotMessages, f[hotMessages], atMost, 700},
		{hotMoving, f[hotMoving], atLeast, 99},
		{"denied key: owner's CPU / idle", f[ownerBusy].over(f[ownerIdle]), atMost, 1.05},
	}
}

// aims is the table of those that were measured.
func (f figures) aims() string {
	var b strings.Builder
	b.WriteString("| figure | measured | aim | reached |\n|---|---|---|---|\n")
	for _, a := range f.listAims() {
		if len(a.measured) == 0 {
			continue
		}
		verdict := "**no**"
		if a.reached() {
			verdict = "yes"
		}
		fmt.Fprintf(&b, "| %s | %v | %s %s | %s |\n", a.name, a.measured, a.side, digits(a.bound), verdict)
	}
	return b.String()
}
