package murmurate

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/hostaddr"
	"github.com/murmurate/murmurate/transport"
)

// Network is where a node listens for others and how it reaches them. An
// application has no need of one: it is for tests, such as those of package
// testcluster, that put whole clusters on a network in memory, with faults.
// Its methods are safe for concurrent use.
type Network interface {
	// ListenGossip listens for membership traffic at addr, which is
	// Options.Gossip: an IP and a port. The node shuts the transport down,
	// with its streams, once or more often.
	ListenGossip(addr string) (cluster.GossipTransport, error)
	// ListenPeer listens for the connections of peers at addr, which is
	// Options.Peer. The listener's address is what others are told, and
	// outlives ctx, which bounds the call.
	ListenPeer(ctx context.Context, addr string) (net.Listener, error)
	// DialPeer opens a connection to the peer port of another node, with
	// "tcp" for the network, as net.Dialer.DialContext does.
	DialPeer(ctx context.Context, network, addr string) (net.Conn, error)
}

// listenPeer opens the peer port. The error says which setting moves it.
func (o *Options) listenPeer(ctx context.Context) (net.Listener, error) {
	var l net.Listener
	var err error
	if o.Network == nil {
		l, err = new(net.ListenConfig).Listen(ctx, "tcp", o.Peer)
	} else {
		l, err = o.Network.ListenPeer(ctx, o.Peer)
	}
	if err != nil {
		return nil, listenError(err, "peer", o.Peer)
	}
	return l, nil
}

// listenGossip opens the gossip port if it is not the machine's, which the
// membership opens itself: nil then.
func (o *Options) listenGossip() (cluster.GossipTransport, error) {
	if o.Network == nil {
		return nil, nil
	}
	t, err := o.Network.ListenGossip(o.Gossip)
	if err != nil {
		return nil, listenError(err, "gossip", o.Gossip)
	}
	return t, nil
}

// shutDown ends a transport that a membership may not have taken over.
func shutDown(t cluster.GossipTransport) error {
	if t == nil {
		return nil
	}
	return t.Shutdown()
}

// dialPeer is how the node reaches peers; nil: as the machine does.
func (o *Options) dialPeer() func(ctx context.Context, network, addr string) (net.Conn, error) {
	if o.Network == nil {
		return nil
	}
	return o.Network.DialPeer
}

// resolveAdvertise replaces an Advertise of "auto" with an address.
func (o *Options) resolveAdvertise() error {
	if o.Advertise != hostaddr.Auto {
		return nil
	}
	o.Advertise = ""
	if bind, invalid := netip.ParseAddrPort(o.Gossip); invalid == nil && !o.Alone { // a bad Gossip is reported later
		addr, err := hostaddr.Find(bind.Addr())
		if err != nil {
			return fmt.Errorf("cluster.advertise is auto, but %w: set it to the address at which the other nodes reach this one", err)
		}
		o.Advertise = addr.String()
	}
	return nil
}

// advertised is the address at which others reach the peer port.
func (o *Options) advertised(listening net.Addr) string {
	host, port, err := net.SplitHostPort(listening.String())
	if err != nil {
		return listening.String()
	}
	if o.Advertise != "" {
		host = o.Advertise
	}
	return net.JoinHostPort(host, port)
}

// listenError says which setting moves a listener that could not open.
func listenError(err error, setting, addr string) error {
	where := fmt.Sprintf("Options.%s%s, cluster.%s or --%s", strings.ToUpper(setting[:1]), setting[1:], setting, setting)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("the %s address %s is in use by another process: choose another with %s: %w", setting, addr, where, err)
	}
	return fmt.Errorf("cannot listen on the %s address %s (%s): %w", setting, addr, where, err)
}

// peerTLS is how peers authenticate each other; nil without a secret and
// without certificates.
func (n *Node) peerTLS() (*tls.Config, error) {
	switch o := &n.options; {
	case o.TLS != (TLSFiles{}):
		var err error
		if n.certificates, err = transport.LoadCertificates(o.TLS.Cert, o.TLS.Key, o.TLS.CA); err != nil {
			return nil, err
		}
		return n.certificates.TLS(), nil
	case o.SecondarySecret != "":
		return transport.RotatingSecretTLS(o.Secret, o.SecondarySecret)
	case o.Secret != "":
		return transport.SecretTLS(o.Secret)
	}
	return nil, nil
}

var errNoCertificates = errors.New("murmurate: the node has no peer certificates of its own to replace: start it with Options.TLS")

// SetCertificates puts other certificates in the place of those that
// Options.TLS named, all PEM: the node's own, its key, and the authorities of
// all peers' certificates. The peer connections that are made or accepted from
// now on use them; those that are open stay open.
//
// When the authority changes, let the nodes trust both for a while: first ca
// with the new one added on every node, then the certificates, then ca without
// the old one. The error is of a node that was started without Options.TLS, or
// of what cannot be used together, and changes nothing.
func (n *Node) SetCertificates(cert, key, ca []byte) error {
	if n.certificates == nil {
		return errNoCertificates
	}
	return n.certificates.Replace(cert, key, ca)
}
