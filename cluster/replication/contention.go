package replication

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
)

// isContended reports whether any result is marked as [limiter.Result.Contended].
func isContended(results []limiter.Result) bool {
	for i := range results {
		if results[i].Contended {
			return true
		}
	}
	return false
}

// The pause between two decisions of a contended call doubles within these bounds.
const (
	minContentionPause = time.Millisecond
	maxContentionPause = 16 * time.Millisecond
)

// reconsider handles a call that was denied while other requests hold the units that it needs. Those
// requests may yet be denied by another owner, and return the units. If so, reconsider returns a
// function that decides the call again until they have ended. Otherwise it returns nil.
func (o *Owner) reconsider(call *limiter.Call, results []limiter.Result) cluster.Kept {
	if call.Tentative || !call.Op.Properties().Asks || !o.table.MayYetFit(o.system.Now(), call, results) {
		return nil
	}

	again := limiter.CloneCall(call)
	return func(within time.Duration) error {
		began := o.system.Now().Mono
		elapsed := func() time.Duration { return time.Duration(o.system.Now().Mono - began) }
		giveUpAfter := within / 2 // the request may have other owners to ask
		for pause := minContentionPause; ; pause = min(2*pause, maxContentionPause) {
			o.system.Wait(nil, min(pause, giveUpAfter-elapsed()))
			kept, err := o.doInMemory(again, results)
			switch {
			case err != nil:
				return err
			case kept != nil:
				return kept(within - elapsed())
			case elapsed() >= giveUpAfter || !o.table.MayYetFit(o.system.Now(), again, results):
				return nil
			}
		}
	}
}
