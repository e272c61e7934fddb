package core

import (
	"bytes"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A tapped node listens on one loopback address and advertises another, where a relay has its port.
const (
	tapHost    = "127.0.0.2"
	tappedHost = "127.0.0.3"
)

// peerTap records what nodes send over their peer connections.
type peerTap struct {
	mu sync.Mutex
	// Each direction of a connection has its own stream, so that other bytes cannot split a key.
	streams []*bytes.Buffer
}

// attach returns s with the settings that lead connections to the node through the tap.
func (p *peerTap) attach(t *testing.T, s harness.Setup) harness.Setup {
	_, port, _ := net.SplitHostPort(testkit.FreeAddr(t))
	relay := testkit.Value(net.Listen("tcp", net.JoinHostPort(tapHost, port)))
	t.Cleanup(func() { relay.Close() })
	peer := net.JoinHostPort(tappedHost, port)
	go p.forward(relay, peer)
	s.Args = append(s.Args, "--peer", peer, "--gossip", tapHost+":0")
	s.Env = append(s.Env, "MURMURATE_CLUSTER_ADVERTISE="+tapHost)
	return s
}

func (p *peerTap) forward(relay net.Listener, to string) {
	for {
		caller, err := relay.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", to)
		if err != nil {
			caller.Close()
			continue
		}
		go p.record(server, caller)
		go p.record(caller, server)
	}
}

func (p *peerTap) record(dst io.WriteCloser, src io.Reader) {
	defer dst.Close()
	stream := new(bytes.Buffer)
	p.mu.Lock()
	p.streams = append(p.streams, stream)
	p.mu.Unlock()
	buffer := make([]byte, 32<<10)
	for {
		n, err := src.Read(buffer)
		if err != nil {
			return
		}
		p.mu.Lock()
		stream.Write(buffer[:n])
		p.mu.Unlock()
		dst.Write(buffer[:n])
	}
}

func (p *peerTap) recorded() (all []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, stream := range p.streams {
		all = append(all, stream.Bytes()...)
	}
	return all
}
