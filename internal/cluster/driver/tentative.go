package driver

import (
	"time"

	"github.com/murmurate/murmurate/internal/base/latecall"
	"github.com/murmurate/murmurate/internal/base/ops"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

func isContended(results []limiter.Result) bool {
	for i := range results {
		if results[i].Contended {
			return true
		}
	}
	return false
}

// reconsider follows a contended denial. If the missing units belong to requests that may yet be
// denied elsewhere, it returns a wait that decides the call again once those have ended. Otherwise
// it returns nil.
func (o *Owner) reconsider(call *limiter.Call, results []limiter.Result) base.Kept {
	if call.Tentative || !ops.Of(call.Op).Asks {
		return nil
	}
	wait := o.table.AwaitTentative(o.clock.Now(), call, results)
	if wait == 0 {
		return nil
	}
	again := latecall.Clone(call)
	return func(within time.Duration) error {
		deadline := time.Now().Add(within)
		time.Sleep(min(wait, within/2))
		kept, err := o.doInMemory(again, results)
		if err != nil || kept == nil {
			return err
		}
		return kept(time.Until(deadline))
	}
}
