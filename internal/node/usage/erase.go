package usage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

const (
	// scrubDelay lets the calls of an erased key finish, and a series of erasures share one rewrite.
	scrubDelay = 10 * time.Second
	// A node also rewrites its files unasked, for keys that have expired, and erasures that it has missed.
	firstScrub    = 30 * time.Second
	scrubInterval = 50 * time.Minute
)

// The answers to a request to erase a key.
const (
	notOwner = ""
	erased   = "erased"
	unknown  = "unknown"
)

// Erase deletes the durable usage and the text of the keys that t can mean, and reports whether there was any.
func (s *Service) Erase(ctx context.Context, t *policy.Target) (found bool, err error) {
	fingerprints, err := s.fingerprints(s.node.Policies(), t)
	if err != nil {
		return false, err
	}
	for _, fingerprint := range fingerprints {
		err := retry(ctx, func() error {
			answer, err := s.askToErase(ctx, fingerprint)
			found = found || answer == erased
			return err
		})
		if err != nil {
			return found, fmt.Errorf("the key may not be erased, so erase it again: %w", err)
		}
	}
	return found, nil
}

// askToErase returns the owner's answer. It asks all members, because any may have had the key in a share or a copy.
func (s *Service) askToErase(ctx context.Context, fingerprint limiter.Subject) (answer string, err error) {
	err = errors.New("its owner is down or changing")
	request := codec.AppendWords(nil, fingerprint.Hi, fingerprint.Lo)
	for _, reply := range s.node.Calls.CallAll(ctx, eraseService, request, requestTimeout) {
		if reply.Err != nil {
			err = peerError(reply.Member, reply.Err)
		} else if string(reply.Body) != notOwner {
			return string(reply.Body), nil
		}
	}
	return notOwner, err
}

func (s *Service) serveErase(_ context.Context, _ string, request []byte) ([]byte, error) {
	r := codec.Reader{Rest: request}
	fingerprint := limiter.Subject{Hi: r.Uint64(), Lo: r.Uint64()}
	if r.Bad {
		return nil, errMalformed
	}
	defer cluster.Signal(s.erased)
	found, err := s.node.Owner.Erase(fingerprint, requestTimeout)
	switch {
	case errors.Is(err, limiter.ErrElsewhere):
		return []byte(notOwner), nil
	case found:
		return []byte(erased), err
	default:
		return []byte(unknown), err
	}
}

// scrubFiles rewrites the node's log, in which deleted records would otherwise stay until it has grown enough.
func (s *Service) scrubFiles(ctx context.Context) {
	for pause := firstScrub; ; pause = scrubInterval {
		select {
		case <-ctx.Done():
			return
		case <-s.erased:
		case <-time.After(pause):
			if !s.mayHaveKeys() {
				continue
			}
		}
		if sched.Wait(ctx, scrubDelay) != nil {
			return
		}
		s.node.Directory.CompactSoon()
	}
}

func (s *Service) mayHaveKeys() (may bool) {
	s.node.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) { may = m.HasSeenKeys() })
	return may || slices.ContainsFunc(s.node.Policies().Policies(), func(p policy.Policy) bool { return p.StoreKeys })
}
