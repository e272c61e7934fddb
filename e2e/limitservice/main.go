// Limitservice is the application that the tests of floods, spikes and shared clusters run. Like the
// program in the README, it embeds a node with default settings, and limits each route with one line.
//
// The tests can copy this file into the last release and build it there, so it may use only that
// release's API.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	_ "net/http/pprof" //nolint:gosec // served only on the loopback
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
)

// rates has the limit of each route, which is called as POST /ROUTE?user=KEY.
var rates = map[string]string{
	"login":  "4/h",
	"signup": "4/h",
	"search": "5/min",
	"browse": "1000/min",
}

func main() {
	// The command line and the output follow "murmurate serve", so that one harness starts both.
	if len(os.Args) < 2 || os.Args[1] != "serve" {
		log.Fatal("usage: limitservice serve [flags]")
	}
	options := murmurate.Options{Logger: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	listen := flag.String("http", "127.0.0.1:7380", "the application's address")
	flag.StringVar(&options.Name, "name", "", "the node's name")
	flag.StringVar(&options.Gossip, "gossip", "", "the gossip address")
	flag.StringVar(&options.Peer, "peer", "", "the peer address")
	flag.StringVar((*string)(&options.Role), "role", "", "owner or client")
	flag.Func("join", "the gossip addresses of other instances, separated by commas", func(list string) error {
		options.Join = append(options.Join, strings.Split(list, ",")...)
		return nil
	})
	_ = flag.CommandLine.Parse(os.Args[2:])                                    // exits on an error
	options.MaxKeys, _ = strconv.Atoi(os.Getenv("MURMURATE_LIMITER_MAX_KEYS")) // 0 is the default
	options.Secret = os.Getenv("MURMURATE_CLUSTER_SECRET")

	if err := serve(context.Background(), *listen, options); err != nil {
		log.Fatal(err)
	}
}

func serve(ctx context.Context, listen string, options murmurate.Options) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", listen)
	if err != nil {
		return err
	}
	node, err := murmurate.Start(ctx, options)
	if err != nil {
		return err
	}

	byUser := httpapi.WithKey(httpapi.ByFunc(func(r *http.Request) string { return r.URL.Query().Get("user") }))
	application := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	for route, rate := range rates {
		http.Handle("POST /"+route, node.Limit(rate, byUser)(application))
	}
	http.HandleFunc("GET /v1/cluster", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(describeCluster(node)) // fails only if the caller has gone
	})

	fmt.Printf("http %s\ngossip %s\npeer %s\n", listen, options.Gossip, options.Peer)
	go func() {
		for !node.Readiness().Ready {
			time.Sleep(20 * time.Millisecond)
		}
		fmt.Println("ready")
	}()
	server := &http.Server{ReadHeaderTimeout: time.Minute}
	return node.Serve(ctx, server, murmurate.ServeOptions{Listener: listener})
}

// describeCluster returns the part of the daemon's /v1/cluster that the tests read.
func describeCluster(node *murmurate.Node) map[string]any {
	var members []map[string]any
	for _, m := range node.Members() {
		member := map[string]any{"id": m.ID, "role": m.Role, "state": m.State.String(), "reachable": m.Reachable}
		if m.ID == node.Name() {
			member["keys"] = node.Status().OwnedKeys
		}
		members = append(members, member)
	}
	return map[string]any{"members": members}
}
