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
	"strings"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
)

func main() {
	if len(os.Args) < 2 || os.Args[1] != "serve" {
		log.Fatal("usage: busyservice serve [flags]")
	}
	options := murmurate.Options{
		Secret: os.Getenv("MURMURATE_CLUSTER_SECRET"),
		Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)),
	}
	listen := flag.String("http", "127.0.0.1:7380", "the application's address")
	flag.StringVar(&options.Name, "name", "", "the node's name")
	flag.StringVar(&options.Gossip, "gossip", "", "the gossip address")
	flag.StringVar(&options.Peer, "peer", "", "the peer address")
	flag.StringVar((*string)(&options.Role), "role", "", "owner or client")
	flag.Func("join", "the gossip addresses of other instances, separated by commas", func(list string) error {
		options.Join = strings.Split(list, ",")
		return nil
	})
	_ = flag.CommandLine.Parse(os.Args[2:]) // exits on an error

	ctx := context.Background()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("http %s\ngossip %s\npeer %s\n", *listen, options.Gossip, options.Peer)
	if err := serveWithNode(ctx, listener, options); err != nil {
		log.Fatal(err)
	}
}

func newServer(limits httpapi.Checker) *http.Server {
	user := httpapi.ByFunc(func(r *http.Request) string { return r.URL.Query().Get("user") })
	limited := httpapi.Limit(limits, "4/h", httpapi.WithKey(user))
	http.Handle("POST /login", limited(http.HandlerFunc(work)))
	http.HandleFunc("POST /free", work)
	return &http.Server{ReadHeaderTimeout: 5 * time.Minute}
}

func serveWithNode(ctx context.Context, listener net.Listener, options murmurate.Options) error {
	node, err := murmurate.Start(ctx, options)
	if err != nil {
		return err
	}
	http.HandleFunc("GET /v1/cluster", func(w http.ResponseWriter, _ *http.Request) {
		var members []map[string]any
		for _, m := range node.Members() {
			members = append(members, map[string]any{"id": m.ID, "state": m.State.String(), "reachable": m.Reachable})
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"members": members}) // fails only if the caller has gone
	})
	go func() {
		for !node.Readiness().Ready {
			time.Sleep(20 * time.Millisecond)
		}
		fmt.Println("ready")
	}()
	return node.Serve(ctx, newServer(node), murmurate.ServeOptions{Listener: listener})
}
