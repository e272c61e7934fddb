package membership

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// pingGrace is how long a live member may take to answer a ping, beyond the network's delay, after its
// gossip port has refused a connection. Every takeover from an exited member waits that long.
const pingGrace = 5 * time.Millisecond

// answersGossip implements cluster.Settings.AnswersGossip.
func (m *Membership) answersGossip(ctx context.Context, id, peerAddress string) bool {
	b, listed := currentBoots(m.table.ownerBoots())[id]
	if !listed || b.Address != peerAddress {
		return false
	}
	address, err := netip.ParseAddrPort(b.gossip)
	if err != nil {
		return false
	}

	// The first verdict counts. Like memberlist's own probes, both goroutines end by their timeouts.
	verdicts := make(chan bool, 2)
	go func() {
		_, err := m.gossip.Ping(b.name, net.UDPAddrFromAddrPort(address))
		verdicts <- err == nil
	}()
	go func() {
		// A ping fails only by its timeout, whereas the port of an ended process refuses at once.
		began := time.Now()
		conn, err := m.transport.DialTimeout(b.gossip, streamTimeout)
		if err == nil {
			// A node drops a stream for another recipient quietly, but warns of an empty one.
			_, _ = conn.Write(encodeRecipient(bootSeparator))
			_ = conn.Close()
			return
		}
		// A service mesh has a proxy for every TCP port, but none for the ping.
		time.Sleep(time.Since(began) + pingGrace)
		verdicts <- false
	}()

	select {
	case answers := <-verdicts:
		return answers
	case <-ctx.Done():
		return false
	}
}
