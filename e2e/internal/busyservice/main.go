package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	_ "net/http/pprof" //nolint:gosec // served only on the loopback
	"time"

	"github.com/murmurate/murmurate/httpapi"
)

func main() {
	f := parseFlags()
	fillHeap(f.heapMiB)
	if err := serve(context.Background(), f); err != nil {
		log.Fatal(err)
	}
}

func serve(ctx context.Context, f *flags) error {
	if f.config != "" {
		return serveWithServer(ctx, f)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", f.listen)
	if err != nil {
		return err
	}
	f.printAddresses()
	if len(f.daemons) > 0 {
		return serveWithClient(ctx, listener, f.daemons)
	}
	return serveWithNode(ctx, listener, f.node)
}

func newServer(limits httpapi.Checker) *http.Server {
	byUser := httpapi.WithKey(httpapi.ByFunc(func(r *http.Request) string { return r.URL.Query().Get("user") }))
	nothing := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	http.Handle("POST /login", httpapi.Limit(limits, "4/h", byUser)(http.HandlerFunc(work)))
	http.Handle("POST /browse", httpapi.Limit(limits, "1000/min", byUser)(nothing))
	http.HandleFunc("POST /free", work)
	return &http.Server{ReadHeaderTimeout: 5 * time.Minute}
}

func announceReady(ready func() bool) {
	for !ready() {
		time.Sleep(20 * time.Millisecond)
	}
	fmt.Println("ready")
}
