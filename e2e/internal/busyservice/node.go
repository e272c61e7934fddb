package main

import (
	"context"
	"encoding/json"
	"net"
	"net/http"

	"github.com/murmurate/murmurate"
)

// serveWithNode embeds a node, and serves the part of /v1/cluster that the tests read.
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
	go announceReady(func() bool { return node.Readiness().Ready })
	return node.Serve(ctx, newServer(node), murmurate.ServeOptions{Listener: listener})
}
