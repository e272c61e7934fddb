package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/socketerr"
	"github.com/murmurate/murmurate/transport"
)

// listenPeer opens the peer port.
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

// listenGossip opens the gossip port on Options.Network. Without one it returns nil, and
// the membership opens the port itself.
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

// shutDown closes a gossip transport, which may be nil.
func shutDown(t cluster.GossipTransport) error {
	if t == nil {
		return nil
	}
	return t.Shutdown()
}

// dialPeer returns the dialer of Options.Network, or nil for the default one.
func (o *Options) dialPeer() func(ctx context.Context, network, addr string) (net.Conn, error) {
	if o.Network == nil {
		return nil
	}
	return o.Network.DialPeer
}

// resolveAdvertise finds the node's address if Advertise is "auto", or if it is empty and
// the listen addresses name none. The options must be valid.
func (o *Options) resolveAdvertise(ctx context.Context) error {
	unknown := o.Advertise == "" && isWildcard(o.Gossip) && isWildcard(o.Peer)
	wanted := unknown || o.Advertise == advertiseAuto
	if o.Alone || !wanted {
		return nil
	}
	bind, err := netip.ParseAddrPort(o.Gossip)
	if err != nil {
		return listenError(err, "gossip", o.Gossip)
	}
	addr, err := hostAddress(ctx, bind.Addr(), o.Join)
	if err != nil {
		return fmt.Errorf("cannot find this node's address: %w; set Options.Advertise or cluster.advertise to the address at which the other nodes reach it", err)
	}
	o.Advertise = addr.String()
	return nil
}

// isWildcard reports whether a listen address stands for every address of the host.
func isWildcard(addr string) bool {
	ip, err := listenIP(addr)
	return err == nil && ip.IsUnspecified()
}

// advertised returns the address at which other nodes reach the peer port.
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

// listenError adds to err the name of the setting that holds the address.
func listenError(err error, setting, addr string) error {
	where := fmt.Sprintf("Options.%s%s, cluster.%s or --%s", strings.ToUpper(setting[:1]), setting[1:], setting, setting)
	if socketerr.Is(err, socketerr.AddressInUse) {
		return fmt.Errorf("the %s address %s is in use by another process: choose another with %s: %w", setting, addr, where, err)
	}
	return fmt.Errorf("cannot listen on the %s address %s (%s): %w", setting, addr, where, err)
}

// peerTLS returns the TLS configuration of peer connections, or nil if the node has neither
// a secret nor certificates.
func (n *Node) peerTLS() (*tls.Config, error) {
	switch o := &n.options; {
	case o.TLS != (cluster.TLSFiles{}):
		var err error
		n.certificates, err = transport.LoadCertificates(o.TLS.Cert, o.TLS.Key, o.TLS.CA)
		if err != nil {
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

// SetCertificates replaces the peer certificates for new connections.
func (n *Node) SetCertificates(cert, key, ca []byte) error {
	if n.certificates == nil {
		return errNoCertificates
	}
	return replaceCertificates(n.certificates, cert, key, ca)
}
