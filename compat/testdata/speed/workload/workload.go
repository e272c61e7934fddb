// Package workload has the checks that compat/speed times. It is compiled against both versions.
package workload

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Names lists the workloads.
var Names = []string{"one key", "100,000 keys", "HTTP handler", "forwarded", "forwarded, 32 callers", "durable quota"}

// Start prepares a workload. run makes n checks, all of which are admitted.
func Start(name, dir string) (run func(n int), stop func()) {
	limit := limiter.Limit{Algorithm: limiter.SlidingWindow, Count: 1e9, Period: time.Hour}
	o := murmurate.Options{Name: "n1", Alone: true, Deadline: 5 * time.Second}
	forwarded, numKeys := strings.HasPrefix(name, "forwarded"), 1
	switch {
	case name == "100,000 keys":
		numKeys = 100_000
	case name == "durable quota":
		limit.Algorithm, limit.Durable, o.DataDir = limiter.Quota, true, dir
	case forwarded:
		numKeys, o.Alone, o.Gossip, o.Peer = 10_000, false, "127.0.0.1:0", "127.0.0.1:0"
	}
	o.Policies = must(policy.NewSet(policy.Policy{Name: "api", Limits: []limiter.Limit{limit}}))
	ctx := context.Background()
	node := must(murmurate.Start(ctx, o))
	nodes := []*murmurate.Node{node}
	var keys []string
	for i := range numKeys {
		keys = append(keys, fmt.Sprint("user:", i))
	}
	if forwarded {
		o.Name, o.Join = "n2", []string{node.GossipAddr().String()}
		nodes = append(nodes, must(murmurate.Start(ctx, o)))
		time.Sleep(3 * time.Second) // until the partitions have moved
		keys = slices.DeleteFunc(keys, func(key string) bool { return must(node.OwnerOf("api", key)) == "n1" })
	}

	check := func(i int) {
		if d := must(node.Allow(ctx, "api", keys[i%len(keys)])); !d.Allowed || d.Source != limiter.SourceOwner {
			panic(fmt.Sprintf("%s: %+v", name, d))
		}
	}
	if name == "HTTP handler" {
		check = checkOverHTTP(node)
	}
	callers, next := 1, 0
	if strings.HasSuffix(name, "32 callers") {
		callers = 32
	}
	run = func(n int) {
		var wg sync.WaitGroup
		for c := range callers {
			wg.Go(func() {
				for i := c; i < n; i += callers {
					check(next + i)
				}
			})
		}
		wg.Wait()
		next += n
	}
	run(len(keys))
	return run, func() {
		for _, n := range nodes {
			_ = n.Close(ctx)
		}
	}
}

// sink is a ResponseWriter that accepts only status 200.
type sink struct{ header http.Header }

func (s sink) Header() http.Header         { return s.header }
func (s sink) Write(b []byte) (int, error) { return len(b), nil }
func (s sink) WriteHeader(status int) {
	if status != http.StatusOK {
		panic(fmt.Sprint("status ", status))
	}
}

func checkOverHTTP(node *murmurate.Node) func(int) {
	fields := httpapi.Fields{Dialects: []httpapi.Dialect{httpapi.IETF, httpapi.Legacy}}
	handler, w, body := httpapi.New(httpapi.Options{Node: node, Fields: fields}).Handler(), sink{http.Header{}}, new(strings.Reader)
	r := httptest.NewRequestWithContext(context.Background(), http.MethodPost, "/v1/check", body)
	return func(int) {
		body.Reset(`{"policy":"api","key":"user:42"}`)
		clear(w.header)
		handler.ServeHTTP(w, r)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
