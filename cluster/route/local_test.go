package route

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// ringOwner is a Local and Locator that owns what the ring of its view gives it.
type ringOwner struct {
	view    func() *cluster.View
	table   *limiter.Table
	clock   *cluster.Clock
	standby string
}

func (o *ringOwner) Has(s limiter.Subject) bool { return o.view().OwnerID(s) == o.view().Self }

func (o *ringOwner) Do(call *limiter.Call, results []limiter.Result) (cluster.Kept, error) {
	if !o.Has(call.Subject) {
		return nil, &cluster.ElsewhereError{Holder: o.view().OwnerID(call.Subject)}
	}
	return nil, o.table.Do(o.clock.Now(), call, results)
}

func (o *ringOwner) Decider(v *cluster.View, call *limiter.Call) string {
	return v.OwnerID(call.Subject)
}

func (o *ringOwner) Standby(limiter.Subject) string { return o.standby }

func (*ringOwner) Prefetch(limiter.Subject, uint64) {}

func (*ringOwner) AwaitHandoff(context.Context, time.Time, limiter.Subject) {}
