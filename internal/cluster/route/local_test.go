package route

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/limiter"
)

// ringOwner is a Local and Locator that owns what the ring of its view gives it.
type ringOwner struct {
	view    func() *clustertypes.View
	table   *limiter.Table
	clock   *clustertypes.Clock
	standby string
}

func (o *ringOwner) Has(s limiter.Subject) bool { return o.view().OwnerID(s) == o.view().Self }

func (o *ringOwner) Do(call *limiter.Call, results []limiter.Result) (clustertypes.Kept, error) {
	if !o.Has(call.Subject) {
		return nil, &clustertypes.ElsewhereError{Holder: o.view().OwnerID(call.Subject)}
	}
	return nil, o.table.Do(o.clock.Now(), call, results)
}

func (o *ringOwner) Decider(v *clustertypes.View, call *limiter.Call) string {
	return v.OwnerID(call.Subject)
}

func (o *ringOwner) Standby(limiter.Subject) string { return o.standby }

func (*ringOwner) Prefetch(limiter.Subject, uint64) {}

func (*ringOwner) AwaitHandoff(context.Context, time.Time, limiter.Subject) {}
