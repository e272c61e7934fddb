package main

import (
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/server"
)

// listening is one listener, as serve prints it.
type listening struct {
	Listener string `json:"listener"`
	Address  string `json:"address"`
}

func (l listening) text(w *strings.Builder) { fmt.Fprintf(w, "%-7s %s\n", l.Listener, l.Address) }

func listenersOf(srv *server.Server) []listening {
	list := []listening{{"http", srv.URL()}}
	if admin := srv.AdminURL(); admin != srv.URL() {
		list = append(list, listening{"admin", admin})
	}
	for _, l := range []listening{{"redis", srv.RedisAddr()}, {"grpc", srv.GRPCAddr()}} {
		if l.Address != "" {
			list = append(list, l)
		}
	}
	return append(list,
		listening{"gossip", srv.Node().GossipAddr().String()},
		listening{"peer", srv.Node().PeerAddr().String()})
}

// readyLine tells, once, that a node is ready.
type readyLine struct {
	Ready  bool   `json:"ready"`
	Detail string `json:"detail,omitempty"` // what it lacks all the same
	Try    string `json:"try,omitempty"`    // a command line to begin with
}

func newReadyLine(r httpapi.Readiness) readyLine {
	var details []string
	for _, c := range r.Conditions {
		if c.Detail != "" {
			details = append(details, c.Detail)
		}
	}
	return readyLine{Ready: r.Ready, Detail: strings.Join(details, "; ")}
}

func (l readyLine) text(w *strings.Builder) {
	if l.Detail == "" {
		fmt.Fprintln(w, "ready")
	} else {
		fmt.Fprintf(w, "ready (%s)\n", l.Detail)
	}
	if l.Try != "" {
		fmt.Fprintf(w, "try: %s\n", l.Try)
	}
}
