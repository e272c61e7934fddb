package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"
)

// handshake exchanges hellos with a client, over TLS if that is configured. It sends the reason
// to a client that it refuses.
func (s *Server) handshake(ctx context.Context, raw net.Conn) (net.Conn, *frameReader, *hello, error) {
	if err := raw.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return nil, nil, nil, err
	}
	if s.isClosing() {
		return nil, nil, nil, net.ErrClosed
	}
	conn := raw
	if s.options.TLS != nil {
		secured := tls.Server(raw, s.options.TLS)
		if err := secured.HandshakeContext(ctx); err != nil {
			if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
				sendRefusal(raw, &refusal{reason: reasonTLS, detail: "only TLS is spoken here: the cluster has a secret or certificates, and the node that dialled has none"})
			}
			return nil, nil, nil, explain(err)
		}
		conn = secured
	}
	in := newFrameReader(conn, s.clock)
	in.source.stalls = s.stalls
	if s.options.TLS == nil && in.startsLikeTLS() {
		sendRefusal(raw, &refusal{reason: reasonPlain, detail: "no TLS is spoken here: this node has no cluster secret or certificate"})
		return nil, nil, nil, errPeerTLS
	}
	k, body, err := readHello(in)
	if err != nil {
		return nil, nil, nil, err
	}
	if k != frameHello {
		return nil, nil, nil, fmt.Errorf("%w: it began with a frame of kind %d", errNotPeer, k)
	}
	peer, err := decodeHello(body)
	if err != nil {
		return nil, nil, nil, err
	}
	if r := cmp.Or(checkHello(s.options.Self, peer, ""), s.tooOld.checkHello(peer)); r != nil {
		sendRefusal(conn, r)
		return nil, nil, nil, r
	}
	if _, err := conn.Write(encodeHello(newHello(s.options.Self, ""))); err != nil {
		return nil, nil, nil, err
	}
	in.limit = maxFrameBytes
	in.timeout = frameTimeout
	return conn, in, peer, raw.SetDeadline(time.Time{})
}

// sendRefusal sends r to the peer, and ignores errors.
func sendRefusal(conn net.Conn, r *refusal) {
	_, _ = conn.Write(encodeRefusal(r))
}
