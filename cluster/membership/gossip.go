package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/internal/base/socketerr"
	"github.com/murmurate/murmurate/internal/timing/tick"
)

// streamTimeout bounds dialing and reading a gossip stream.
const streamTimeout = 2 * time.Second

// gossipConfig returns memberlist's configuration, without the delegates and the logger.
func gossipConfig(o *Options, name string, a addresses, transport memberlist.Transport) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = name
	c.Label = o.Label
	c.SecretKey = o.GossipKey
	c.Keyring, _ = memberlist.NewKeyring(nil, nil) // an empty ring encrypts nothing, but can get a key later
	if len(o.SecondaryGossipKey) > 0 {
		c.Keyring, _ = memberlist.NewKeyring([][]byte{o.SecondaryGossipKey}, o.GossipKey) // validate has checked both
	}
	c.Transport = transport
	c.BindAddr = a.bind.Addr().String()
	c.BindPort = int(a.advertise.Port())
	// memberlist ignores the advertised address and port unless both are set.
	c.AdvertiseAddr = a.advertise.Addr().String()
	c.AdvertisePort = int(a.advertise.Port())
	c.UDPBufferSize -= recipientBytes
	c.EnableCompression = false
	c.SuspicionMaxTimeoutMult = 2
	c.GossipInterval = 2 * tick.Length
	c.PushPullInterval = 10 * time.Second
	c.TCPTimeout = streamTimeout
	return c
}

// freePortTries is the number of attempts to find a port that is free for both TCP and UDP.
const freePortTries = 10

// listenGossip binds the gossip port, and returns the transport and the addresses with the
// bound port. A bind error wraps the *net.OpError.
func listenGossip(ctx context.Context, o *Options, a addresses) (memberlist.Transport, addresses, error) {
	tries := 1
	if a.bind.Port() == 0 {
		tries = freePortTries
	}
	var nt *memberlist.NetTransport
	var err error
	for range tries {
		nt, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{
			BindAddrs: []string{a.bind.Addr().String()},
			BindPort:  int(a.bind.Port()),
			Logger:    newGossipLogger(o.Logger, nil),
		})
		if err == nil {
			a = a.withPort(uint16(nt.GetAutoBindPort()))
			return newNetTransport(ctx, o.Logger, nt), a, nil
		}
	}
	return nil, a, bindError(ctx, a.bind, err)
}

// withPort returns a with the bound port in place of port 0.
func (a addresses) withPort(port uint16) addresses {
	a.bind = netip.AddrPortFrom(a.bind.Addr(), port)
	if a.advertise.Port() == 0 {
		a.advertise = netip.AddrPortFrom(a.advertise.Addr(), port)
	}
	return a
}

// bindError returns an error with advice for a port that cannot be bound. memberlist keeps the
// cause only as text, so bindError binds again to get the real error.
func bindError(ctx context.Context, addr netip.AddrPort, text error) error {
	cause := tryBind(ctx, addr)
	if cause == nil {
		cause = text
	}
	advice := "is this an address of this host?"
	switch {
	case socketerr.Is(cause, socketerr.AddressInUse), socketerr.Mentions(text, socketerr.AddressInUse):
		advice = "another program uses it"
	case socketerr.Is(cause, socketerr.Forbidden):
		advice = "this process may not use that port"
	}
	return fmt.Errorf("cannot listen for gossip on %s: %w (%s; choose another with cluster.gossip or --gossip)", addr, cause, advice)
}

func tryBind(ctx context.Context, addr netip.AddrPort) error {
	var lc net.ListenConfig
	tcp, err := lc.Listen(ctx, "tcp", addr.String())
	if err != nil {
		return err
	}
	udp, err := lc.ListenPacket(ctx, "udp", addr.String())
	if err != nil {
		return errors.Join(err, tcp.Close())
	}
	return errors.Join(udp.Close(), tcp.Close())
}
