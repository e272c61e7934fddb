package murmurate

import (
	"testing"
)

func TestDefaultListenAddresses(t *testing.T) {
	join := []string{"api.test"}
	for name, c := range map[string]struct {
		options      Options
		gossip, peer string
	}{
		"join and secret": {Options{Join: join, Secret: "s"}, "0.0.0.0:7381", "0.0.0.0:7382"},
		"no secret":       {Options{Join: join, Insecure: true}, DefaultGossip, DefaultPeer},
		"no join":         {Options{Secret: "s"}, DefaultGossip, DefaultPeer},
		"gossip is set":   {Options{Join: join, Secret: "s", Gossip: DefaultGossip}, DefaultGossip, DefaultPeer},
		"peer is set":     {Options{Join: join, Secret: "s", Peer: DefaultPeer}, DefaultGossip, DefaultPeer},
	} {
		got := c.options.withDefaults()
		if got.Gossip != c.gossip || got.Peer != c.peer {
			t.Errorf("%s: listens on %s and %s", name, got.Gossip, got.Peer)
		}
	}
}
