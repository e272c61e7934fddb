package main

import (
	"context"
	"net"
	"os/signal"
	"syscall"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/server"
)

// serveWithServer embeds a whole server, so that the process can take the place of a daemon. The
// server has the HTTP address, and the application the same host with --app-port.
func serveWithServer(ctx context.Context, f *flags) error {
	terminated, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	host, _, err := net.SplitHostPort(f.listen)
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, f.appPort))
	if err != nil {
		return err
	}
	srv, err := server.Start(ctx, server.Options{File: f.config, Settings: settingsOf(f.listen, &f.node)})
	if err != nil {
		return err
	}
	f.printAddresses()
	go announceReady(func() bool { return srv.Readiness().Ready })

	failed := make(chan error, 1)
	go func() { failed <- newServer(srv.Node()).Serve(listener) }()
	select {
	case <-terminated.Done():
	case err = <-failed:
	case err = <-srv.Failed():
	}
	_ = srv.Close() // as in the daemon, the server logs the steps that fail
	return err
}

func settingsOf(listen string, node *murmurate.Options) map[string]any {
	return map[string]any{
		"http.listen":    listen,
		"node.name":      node.Name,
		"node.data_dir":  node.DataDir,
		"cluster.gossip": node.Gossip,
		"cluster.peer":   node.Peer,
		"cluster.join":   node.Join,
	}
}
