// Package demo has the setup that the examples of the guides share.
package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

// Nodes returns the URLs in MURMURATE_SERVER, by default that of a local node.
func Nodes() []string {
	return strings.Split(cmp.Or(os.Getenv("MURMURATE_SERVER"), "http://127.0.0.1:7380"), ",")
}

// Provider returns PROVIDER_URL, by default the address of examples/mockprovider in the guides.
func Provider() string {
	return cmp.Or(os.Getenv("PROVIDER_URL"), "http://127.0.0.1:9000")
}

// Serve serves h on the loopback port in PORT, by default 8080, until SIGINT or SIGTERM. It
// then finishes the requests and calls the closers, in that order, because requests settle
// their costs through a client.
func Serve(h http.Handler, closers ...func(context.Context) error) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:"+cmp.Or(os.Getenv("PORT"), "8080"))
	if err != nil {
		return err
	}
	server := &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	fmt.Println("serving on", listener.Addr())
	select {
	case err = <-failed:
	case <-ctx.Done():
	}
	ending, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	err = errors.Join(err, server.Shutdown(ending))
	for _, closer := range closers {
		err = errors.Join(err, closer(ending))
	}
	return err
}
