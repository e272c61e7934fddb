package main

import (
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"strings"

	"github.com/murmurate/murmurate"
)

type flags struct {
	listen  string
	node    murmurate.Options
	daemons []string
	config  string
	appPort string
	heapMiB int
}

func parseFlags() *flags {
	if len(os.Args) < 2 || os.Args[1] != "serve" {
		log.Fatal("usage: busyservice serve [flags]")
	}
	f := &flags{node: murmurate.Options{
		Secret: os.Getenv("MURMURATE_CLUSTER_SECRET"),
		Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)),
	}}
	flag.StringVar(&f.listen, "http", "127.0.0.1:7380", "the HTTP address")
	flag.StringVar(&f.node.Name, "name", "", "the node's name")
	flag.StringVar(&f.node.Gossip, "gossip", "", "the gossip address")
	flag.StringVar(&f.node.Peer, "peer", "", "the peer address")
	flag.StringVar(&f.node.DataDir, "data-dir", "", "the data directory")
	flag.StringVar((*string)(&f.node.Role), "role", "", "owner or client")
	listFlag(&f.node.Join, "join", "the gossip addresses of other instances")
	listFlag(&f.daemons, "daemons", "use the Go client with these HTTP addresses")
	flag.StringVar(&f.config, "config", "", "embed a server with this configuration file")
	flag.StringVar(&f.appPort, "app-port", "0", "with --config, the application's port")
	flag.IntVar(&f.heapMiB, "heap-mib", 0, "keep a heap of this size, and make garbage in each login that hashes")
	_ = flag.CommandLine.Parse(os.Args[2:]) // exits on an error
	return f
}

func listFlag(list *[]string, name, usage string) {
	flag.Func(name, usage+", separated by commas", func(text string) error {
		*list = strings.Split(text, ",")
		return nil
	})
}

func (f *flags) printAddresses() {
	fmt.Printf("http %s\ngossip %s\npeer %s\n", f.listen, f.node.Gossip, f.node.Peer)
}
