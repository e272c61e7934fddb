package server

import (
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/internal/node"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/internal/node/peercall"
)

// topTimeout is how long a report waits for a member.
const topTimeout = time.Second

func topSettings(c *config.Config) topkeys.Settings {
	return topkeys.Settings{Enabled: c.Top.Enabled, RevealKeys: c.Top.RevealKeys}
}

// serveTop lets the members of the cluster read this node's top keys.
func (s *Server) serveTop() {
	(*node.Node)(s.node).Calls().Handle(topkeys.Service, func(_ context.Context, _ string, request []byte) ([]byte, error) {
		return s.top.Serve(request, time.Now())
	})
}

// topKeys answers GET /v1/top.
func (s *Server) topKeys(ctx context.Context, q topkeys.Query) topkeys.Report {
	return s.top.Report(q, func(request []byte) (replies []topkeys.Reply) {
		for _, r := range (*node.Node)(s.node).Calls().CallAll(ctx, topkeys.Service, request, topTimeout) {
			reply := topkeys.Reply{Node: r.Member, Body: r.Body}
			if errors.Is(r.Err, peercall.ErrNoService) {
				reply.Missing = topkeys.Unsupported
			} else if r.Err != nil {
				reply.Missing = topkeys.Unreachable
			}
			replies = append(replies, reply)
		}
		return replies
	})
}
