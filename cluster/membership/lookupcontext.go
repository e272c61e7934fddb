package membership

import (
	"context"
	"net/netip"
)

// LookUp returns the addresses of a host name.
type LookUp = func(ctx context.Context, host string) ([]netip.Addr, error)

type lookUpKey struct{}

// WithLookUp returns a context that replaces DNS for a node that is started with it. Tests on virtual
// time need that, because Go's resolver cannot run there.
func WithLookUp(ctx context.Context, lookUp LookUp) context.Context {
	return context.WithValue(ctx, lookUpKey{}, lookUp)
}

// LookUpFrom returns the function that [WithLookUp] has set, or nil.
func LookUpFrom(ctx context.Context) LookUp {
	lookUp, _ := ctx.Value(lookUpKey{}).(LookUp)
	return lookUp
}
