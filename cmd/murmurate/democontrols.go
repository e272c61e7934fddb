package main

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/murmurate/murmurate/observe/dashboard"
)

// demoNode is a node in the answers of /ui/api/demo.
type demoNode struct {
	Name    string `json:"name"`
	Running bool   `json:"running"`
	// Killable is false for the node that serves the controls.
	Killable bool `json:"killable"`
}

// controls serves /ui/api/demo on the node self. ctx bounds restarts.
func (c *demoCluster) controls(ctx context.Context, self *demoMember) http.Handler {
	list := func(w http.ResponseWriter, _ *http.Request) {
		var nodes []demoNode
		for _, m := range c.members {
			nodes = append(nodes, demoNode{m.name, m.server.Load() != nil, c.killable(m, self)})
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"nodes": nodes}) // the browser has gone
	}
	act := func(action func(*demoMember) error) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			i := slices.IndexFunc(c.members, func(m *demoMember) bool { return m.name == r.PathValue("name") })
			if i < 0 {
				dashboard.WriteError(w, http.StatusNotFound, "the demo has no such node")
			} else if !c.killable(c.members[i], self) {
				dashboard.WriteError(w, http.StatusConflict, "this node serves the dashboard, so it keeps running: choose another")
			} else if err := action(c.members[i]); err != nil {
				dashboard.WriteError(w, http.StatusServiceUnavailable, "the node did not start: "+err.Error())
			} else {
				list(w, r)
			}
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /ui/api/demo", list)
	mux.HandleFunc("POST /ui/api/demo/{name}/kill", act(func(m *demoMember) error { c.kill(m); return nil }))
	mux.HandleFunc("POST /ui/api/demo/{name}/restart", act(func(m *demoMember) error { return c.restart(ctx, m) }))
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		dashboard.WriteError(w, http.StatusNotFound, "there is no such path")
	})
	return mux
}

// killable spares self, and the first node, whose dashboard the demo announces.
func (c *demoCluster) killable(m, self *demoMember) bool { return m != self && m != c.members[0] }

// kill crashes a node if it runs.
func (c *demoCluster) kill(m *demoMember) {
	c.changing.Lock()
	defer c.changing.Unlock()
	if srv := m.server.Swap(nil); srv != nil {
		srv.Crash()
	}
}

// restart starts a node if it does not run, on its previous HTTP address if that is still free.
func (c *demoCluster) restart(ctx context.Context, m *demoMember) error {
	c.changing.Lock()
	defer c.changing.Unlock()
	if m.server.Load() != nil || ctx.Err() != nil {
		return ctx.Err()
	}
	if err := c.start(ctx, m, *m.address.Load(), anyPort); err != nil {
		return err
	}
	m.server.Load().SetDemoControls(c.controls(ctx, m))
	return nil
}
