package socket

import (
	"context"
	"crypto/tls"
	"net"
)

type connKey struct{}

// WithConn returns a context for the requests that arrive on c; see [HungUp].
func WithConn(ctx context.Context, c net.Conn) context.Context {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	return context.WithValue(ctx, connKey{}, c)
}

// HungUp reports whether the peer has closed the connection of ctx, even if nothing has read that far.
// known is false if ctx has no TCP connection, or the system cannot tell.
func HungUp(ctx context.Context) (hungUp, known bool) {
	c, _ := ctx.Value(connKey{}).(net.Conn)
	return peerClosed(c)
}
