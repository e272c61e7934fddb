package node

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	purgeService = "purge"
	purgeTimeout = 20 * time.Second
)

// Purge deletes the counters of an origin on every member, and returns how many there were.
func (n *Node) Purge(ctx context.Context, origin limiter.Origin) (counters int, err error) {
	if origin < limiter.OriginInline || origin > limiter.OriginEnvoy {
		return 0, &policy.InputError{Field: "origin", Detail: "must be inline, redis or envoy; to clear a policy, reset it"}
	}
	if n.isolated() {
		return 0, errNotJoined
	}
	for _, r := range n.calls.CallAll(ctx, purgeService, []byte(origin.String()), purgeTimeout) {
		deleted, _ := strconv.Atoi(string(r.Body)) // 0 after an error
		counters += deleted
		if errors.Is(r.Err, peercall.ErrNoService) {
			r.Err = errors.New("it is starting; try again")
		}
		if r.Err != nil {
			err = errors.Join(err, fmt.Errorf("node %q: %w", r.Member, r.Err))
		}
	}
	return counters, err
}

// servePurge purges this node's tables for a member of the cluster.
func (n *Node) servePurge(_ context.Context, _ string, request []byte) ([]byte, error) {
	origin, ok := limiter.ParseOrigin(string(request))
	if !ok {
		return nil, errors.New("it does not know this origin")
	}
	n.share.PurgeDenials(origin)
	if n.driver != nil {
		n.driver.DeclineCheckpoints()
	}
	return strconv.AppendInt(nil, int64(n.tables.Purge(origin)), 10), nil
}
