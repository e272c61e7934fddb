package node

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Pause implements murmurate.Node.Pause.
func (n *Node) Pause(ctx context.Context, r policy.Request, length time.Duration) (policy.Decision, error) {
	d, err := n.engine.Pause(ctx, r, length)
	if errors.Is(err, policy.ErrUnknownPolicy) {
		err = cmp.Or(n.lacksPolicy(ctx, r.Policy), err)
	}
	return d, err
}
