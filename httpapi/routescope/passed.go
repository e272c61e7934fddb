package routescope

import "context"

// Passed is an element of the list of mounts that a request has passed, innermost first. The list
// includes those that skipped the request, or a client could choose between two counters.
// The zero value stands for no mount.
type Passed struct {
	mount   *Mount
	pattern string
	outer   *Passed
}

// PassedKey is the context key of the innermost *Passed.
type PassedKey struct{}

// Pass returns the element for a request that reaches m with that context and pattern. The caller
// adds it to the context of the handler inside.
func Pass(ctx context.Context, m *Mount, pattern string) Passed {
	outer, _ := ctx.Value(PassedKey{}).(*Passed)
	return Passed{mount: m, pattern: pattern, outer: outer}
}

// IsZero reports whether p stands for no mount.
func (p *Passed) IsZero() bool { return p.mount == nil }

// Depth returns the [Route.Depth] of p's mount.
func (p *Passed) Depth() (depth int) {
	for outer := p.outer; outer != nil; outer = outer.outer {
		if outer.pattern == p.pattern && outer.mount.resembles(p.mount) {
			depth++
		}
	}
	return depth
}
