package main

import (
	"context"
	"fmt"
	"net"

	"github.com/murmurate/murmurate/client"
)

// serveWithClient has no node, and asks daemons through a Go client with default settings.
func serveWithClient(ctx context.Context, listener net.Listener, daemons []string) error {
	limits, err := client.New(client.Options{Addresses: daemons})
	if err != nil {
		return err
	}
	if err := limits.Ping(ctx); err != nil {
		return err
	}
	fmt.Println("ready")
	return newServer(limits).Serve(listener)
}
