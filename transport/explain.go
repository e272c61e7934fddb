package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
)

// These errors describe connection failures to the operator who reads the log.
var (
	errNotPeer     = errors.New("the other side does not speak the peer protocol")
	errPeerClosed  = errors.New("the peer closed the connection")
	errPeerPlain   = errors.New("the peer does not speak TLS: it has no cluster secret or certificate, and this node has one; or its cluster.join names this peer port instead of the gossip port")
	errPeerTLS     = errors.New("the peer speaks TLS: it has a cluster secret or certificate, and this node has none")
	errPeerSecret  = trustError("the peer's certificate was not accepted: it has another cluster secret or authority")
	errOurSecret   = trustError("the peer did not accept our certificate: it has another cluster secret or authority")
	errPeerExpired = trustError("the peer's certificate is not valid now: renew it, or compare the clocks of both nodes")
)

// trustError says that one end of a connection does not accept the other's certificate.
type trustError string

func (e trustError) Error() string { return string(e) }

// Distrusted lets a node tell this failure from a closed port.
func (trustError) Distrusted() bool { return true }

// explain replaces or wraps a connection error with its likely cause. It returns other errors
// unchanged.
func explain(err error) error {
	var notTLS tls.RecordHeaderError
	var unknown x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	var op *net.OpError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, io.EOF):
		return errPeerClosed
	case errors.As(err, &notTLS):
		return errPeerPlain
	case errors.As(err, &unknown):
		return errPeerSecret
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Errorf("%w: %w", errPeerExpired, err)
	case errors.As(err, &op) && op.Op == "remote error": // a TLS alert from the peer
		return fmt.Errorf("%w: %w", errOurSecret, err)
	}
	return err
}
