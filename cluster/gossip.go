package cluster

import "github.com/hashicorp/memberlist"

// GossipTransport carries the packets and streams of gossip; see murmurate.Network. It serves one
// node, which shuts it down.
type GossipTransport = memberlist.Transport
