package memnet

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/netip"
)

// purpose is what a sequence of random choices is for.
type purpose int

const (
	forPackets purpose = iota
	forDials
	forStreams // it seeds each new stream's own sequences
)

// route identifies a sequence of random choices. With one sequence for the whole network, each
// choice would depend on the order in which unrelated goroutines happened to send.
type route struct {
	purpose purpose
	from    netip.Addr
	to      netip.AddrPort
}

// randomFor returns the generator of a route. The caller holds n.mu while it uses it.
func (n *Network) randomFor(r route) *rand.Rand {
	if n.random[r] == nil {
		h := fnv.New64a()
		_, _ = fmt.Fprintln(h, r.purpose, r.from, r.to) // a hash never fails
		n.random[r] = n.newRandom(h.Sum64())
	}
	return n.random[r]
}

func (n *Network) newRandom(sequence uint64) *rand.Rand {
	return rand.New(rand.NewPCG(n.seed, sequence)) //nolint:gosec // to be repeated, not to be secret
}

// chance returns true with probability p.
func chance(random *rand.Rand, p float64) bool { return p > 0 && random.Float64() < p }
