package policy

import (
	"context"
)

type declaredKey struct{}

// Declare returns a context in which the name of p stands for only the limits of p. Otherwise it stands for all
// that checks have declared under that name, such as both "2/min" and "3/day".
//
// A context carries p so that it also passes through an application's wrapper around a node or a client.
func Declare(ctx context.Context, p *Inline) context.Context {
	return context.WithValue(ctx, declaredKey{}, p)
}

// Declared returns the policy of that name that [Declare] has put into ctx, or nil.
func Declared(ctx context.Context, name string) *Inline {
	p, ok := ctx.Value(declaredKey{}).(*Inline)
	if !ok || p.Name != name {
		return nil
	}
	return p
}
