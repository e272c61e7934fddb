package cluster

import (
	"testing"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/cluster/overrides"
	"github.com/murmurate/murmurate/internal/cluster/route"
	"github.com/murmurate/murmurate/internal/timing"
)

// The constants are written out so that the documentation shows their values.
// A node converts by value, so the internal ones must be equal.
func TestConstantsMatchTheInternalOnes(t *testing.T) {
	t.Parallel()
	for name, pair := range map[string][2]any{
		"RoleOwner":          {RoleOwner, Role(clustertypes.RoleOwner)},
		"RoleClient":         {RoleClient, Role(clustertypes.RoleClient)},
		"StateJoining":       {StateJoining, State(clustertypes.StateJoining)},
		"StateActive":        {StateActive, State(clustertypes.StateActive)},
		"StateLeaving":       {StateLeaving, State(clustertypes.StateLeaving)},
		"StateLeft":          {StateLeft, State(clustertypes.StateLeft)},
		"StateEvicted":       {StateEvicted, State(clustertypes.StateEvicted)},
		"ForwardOK":          {ForwardOK, Forwarded(route.ForwardOK)},
		"ForwardRedirected":  {ForwardRedirected, Forwarded(route.ForwardRedirected)},
		"ForwardFull":        {ForwardFull, Forwarded(route.ForwardFull)},
		"ForwardUnreachable": {ForwardUnreachable, Forwarded(route.ForwardUnreachable)},
		"ForwardCancelled":   {ForwardCancelled, Forwarded(route.ForwardCancelled)},
		"ForwardReturned":    {ForwardReturned, Forwarded(route.ForwardReturned)},
		"DefaultEvictAfter":  {DefaultEvictAfter, timing.EvictAfter},
		"MaxOverrides":       {MaxOverrides, overrides.MaxOverrides},
		"MaxOverrideBytes":   {MaxOverrideBytes, overrides.MaxOverrideBytes},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%s is %v, but %v internally", name, pair[0], pair[1])
		}
	}
}
