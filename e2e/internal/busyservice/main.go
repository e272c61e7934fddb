package main

import (
	"context"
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
	daemons := flag.String("daemons", "", "use the Go client with these HTTP addresses, separated by commas")
	heapMiB := flag.Int("heap-mib", 0, "keep a heap of this size, and make garbage in each login that hashes")
	_ = flag.CommandLine.Parse(os.Args[2:]) // exits on an error

	fillHeap(*heapMiB)
	ctx := context.Background()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("http %s\ngossip %s\npeer %s\n", *listen, options.Gossip, options.Peer)
	if *daemons != "" {
		err = serveWithClient(ctx, listener, strings.Split(*daemons, ","))
	} else {
		err = serveWithNode(ctx, listener, options)
	}
	if err != nil {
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
