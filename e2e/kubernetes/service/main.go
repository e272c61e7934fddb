// Service is the program of docs/guides/fleet.md, for the tests on Kubernetes. It has their two
// limits in place of the guide's one, and lists its members as a daemon does.
package main

import (
	"context"
	"encoding/json"
	"log"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	node, err := murmurate.Start(ctx, murmurate.Options{
		Join:   strings.Split(os.Getenv("MURMURATE_CLUSTER_JOIN"), ","),
		Secret: os.Getenv("MURMURATE_CLUSTER_SECRET"),
		Logger: slog.Default(),
	})
	if err != nil {
		return err
	}

	app := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	proxies := httpapi.WithTrustedProxies("10.0.0.0/8")
	mux := http.NewServeMux()
	// The windows last a year, so that no count expires during a test.
	mux.Handle("/small", node.Limit("20/8760h", proxies)(app))
	mux.Handle("/large", node.Limit("1000000/8760h", proxies)(app))
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if !node.Readiness().Ready {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /v1/cluster", func(w http.ResponseWriter, _ *http.Request) {
		var members []map[string]any
		for _, m := range node.Members() {
			members = append(members, map[string]any{"id": m.ID, "state": m.State.String(), "reachable": m.Reachable})
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"members": members})
	})
	srv := &http.Server{Addr: ":8080", Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	return node.Serve(ctx, srv, murmurate.ServeOptions{})
}
