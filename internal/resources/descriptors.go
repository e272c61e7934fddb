package resources

// Descriptors is a limit on open file descriptors. Each kind of listener gets
// its own part, so that connections to one port cannot block another port or
// the data directory.
type Descriptors int

// unlimited stands for a limit that is unknown or too high to matter.
const unlimited = 1 << 30

// PeerConnections returns the cap on incoming peer connections: a quarter of the limit. A cluster
// needs only a few for each member, so the cap stops growing and leaves a high limit to the clients.
func (d Descriptors) PeerConnections() int { return d.part(4, 2048) }

// GossipStreams returns the cap on incoming gossip streams: a sixteenth of the limit, because each
// lasts only for one exchange.
func (d Descriptors) GossipStreams() int { return d.part(16, 256) }

// HTTPConnections returns the cap on connections to all HTTP, Redis and gRPC listeners together.
// They get what is left when an eighth has also been set aside for outgoing connections.
func (d Descriptors) HTTPConnections() int {
	const files = 16 // standard streams, listeners, the poller, data and configuration files
	outgoing := d.part(8, 2048)
	return max(int(d)-d.PeerConnections()-d.GossipStreams()-outgoing-files, 1)
}

func (d Descriptors) part(divisor, most int) int { return min(max(int(d)/divisor, 1), most) }
