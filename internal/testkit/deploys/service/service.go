// Package service has what the programs of package deploys have in common.
package service

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/murmurate/murmurate/client"
)

// Client returns a client of the test's node.
func Client() *client.Client {
	c, err := client.New(client.Options{Addresses: []string{os.Getenv("NODE")}, Timeout: 30 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	return c
}

// Serve prints the address at which it serves app, and never returns.
func Serve(app http.Handler) {
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(listener.Addr())
	server := &http.Server{Handler: app, ReadHeaderTimeout: time.Minute}
	log.Fatal(server.Serve(listener))
}
