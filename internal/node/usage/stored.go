package usage

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Before a node refuses a limit's name or a date that its own policy does not cover, it asks the members
// whether an earlier configuration did.

type storedRequest struct {
	// Policy is a Scope.Policy.
	Policy uint64
	Since  int64
}

// storedSettings sums up the stored descriptions of a policy.
type storedSettings struct {
	// Names has the names that its durable limits have had.
	Names []string
	// Keep is the longest keep_usage from the request's Since on.
	Keep time.Duration
}

func appendOnce(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// serveStored answers a storedRequest.
func (s *Service) serveStored(_ context.Context, _ string, body []byte) ([]byte, error) {
	var q storedRequest
	if json.Unmarshal(body, &q) != nil {
		return nil, errMalformed
	}
	var settings storedSettings
	for p := range ring.Partitions {
		var stored ledger.Descriptions
		s.node.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) { stored = m.Descriptions(p, q.Policy) })
		settings.Keep = max(settings.Keep, stored.KeepSince(q.Since))
		for d := range stored.All {
			for l := range d.Limits {
				settings.Names = appendOnce(settings.Names, l.Name)
			}
		}
	}
	return json.Marshal(settings)
}

// askStored combines the members' answers. A missing one can only cause the query to be refused.
func (s *Service) askStored(ctx context.Context, q storedRequest) (all storedSettings) {
	body, _ := json.Marshal(q) // numbers cannot fail
	for _, reply := range s.node.Calls.CallAll(ctx, storedService, body, horizonTimeout) {
		var settings storedSettings
		if reply.Err != nil || json.Unmarshal(reply.Body, &settings) != nil {
			continue
		}
		all.Keep = max(all.Keep, settings.Keep)
		for _, name := range settings.Names {
			all.Names = appendOnce(all.Names, name)
		}
	}
	return all
}
