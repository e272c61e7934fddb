//go:build linux

// Fleetservice is the application that "e2e/long/run fleet" runs. It embeds a node with default
// settings and no data directory, and never calls Close.
//
// The tests copy this file into the last release and build it there too, so it may use only
// that release's API.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"log/slog"
	"net/http"
	_ "net/http/pprof" //nolint:gosec // served only on the loopback of a test's namespace
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The limits are daily, so no unit comes back during a test.
var policies = []policy.Policy{
	{Name: "four", Limits: []limiter.Limit{limiter.PerDay(4)}},
	{Name: "five", Limits: []limiter.Limit{limiter.PerDay(5)}},
	{Name: "fifty", Limits: []limiter.Limit{limiter.PerDay(50)}},
	{Name: "hundred", Limits: []limiter.Limit{limiter.PerDay(100)}},
	{Name: "conserve", Limits: []limiter.Limit{limiter.PerDay(100)}, OnCut: policy.Conserve},
}

func main() {
	// The command line follows "murmurate serve", so that one harness starts both.
	if len(os.Args) < 2 || os.Args[1] != "serve" {
		log.Fatal("usage: fleetservice serve [flags]")
	}
	name := flag.String("name", "", "the node's name")
	listen := flag.String("http", "127.0.0.1:7380", "the application's address")
	gossip := flag.String("gossip", "", "the gossip address")
	peer := flag.String("peer", "", "the peer address")
	join := flag.String("join", "", "the host name and gossip port of the other instances")
	role := flag.String("role", "", "owner or client")
	_ = flag.CommandLine.Parse(os.Args[2:]) // exits on an error

	set, err := policy.NewSet(policies...)
	if err != nil {
		log.Fatal(err)
	}
	node, err := murmurate.Start(context.Background(), murmurate.Options{
		Name:     *name,
		Gossip:   *gossip,
		Peer:     *peer,
		Join:     []string{*join},
		Role:     cluster.Role(*role),
		Secret:   os.Getenv("MURMURATE_CLUSTER_SECRET"),
		Policies: set,
		Logger:   slog.New(slog.NewTextHandler(os.Stderr, nil)),
	})
	if err != nil {
		log.Fatal(err)
	}
	go func() { log.Fatal(<-node.Failed()) }()

	handleCalls(node)
	handleInspection(node)
	http.HandleFunc("POST /saturate", saturate)
	server := &http.Server{Addr: *listen, ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}

// handleCalls serves POST /call/POLICY?user=KEY&cost=N behind the middleware.
func handleCalls(node *murmurate.Node) {
	user := httpapi.ByFunc(func(r *http.Request) string { return r.URL.Query().Get("user") })
	cost := httpapi.WithCost(func(r *http.Request) int64 {
		units, err := strconv.ParseInt(r.URL.Query().Get("cost"), 10, 64)
		if err != nil {
			return 1
		}
		return units
	})
	application := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		decision, _ := httpapi.DecisionFrom(r.Context())
		w.Header().Set("Decided-By", decision.Source.String())
	})
	for _, p := range policies {
		limited := httpapi.Middleware(node, user, cost, httpapi.WithPolicy(p.Name))
		http.Handle("POST /call/"+p.Name, limited(application))
	}
}

// handleInspection serves the routes that describe the node and its process.
func handleInspection(node *murmurate.Node) {
	handleJSON("GET /ready", func(*http.Request) (any, error) { return node.Readiness(), nil })
	handleJSON("GET /members", func(*http.Request) (any, error) { return node.Members(), nil })
	handleJSON("GET /status", func(*http.Request) (any, error) { return node.Status(), nil })
	handleJSON("GET /owner/{policy}/{user}", func(r *http.Request) (any, error) {
		return node.OwnerOf(r.PathValue("policy"), r.PathValue("user"))
	})
	// The 10 ms ticks of /proc are too coarse for an idle process.
	handleJSON("GET /cpu", func(*http.Request) (any, error) {
		var usage syscall.Rusage
		err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
		return usage.Utime.Nano() + usage.Stime.Nano(), err
	})
}

func handleJSON(pattern string, read func(*http.Request) (any, error)) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		value, err := read(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_ = json.NewEncoder(w).Encode(value) // fails only if the caller has gone
	})
}

// saturate keeps 16 goroutines busy for a minute, so that the node's goroutines queue behind them.
func saturate(http.ResponseWriter, *http.Request) {
	end := time.Now().Add(time.Minute)
	for range 16 {
		go func() {
			for time.Now().Before(end) {
				continue
			}
		}()
	}
}
