package driver

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// On a busy host, a call can wait for the processor between reading the authority and using it.
func TestACallThatMissesARenewalOfTheLeaseTriesAgain(t *testing.T) {
	inPair(t, func(m *mesh, _, b *meshNode) {
		outdated := b.published.Load()
		time.Sleep(5 * time.Second)
		if outdated.HasLease(ownership.Primary, b.now()) || !b.published.Load().HasLease(ownership.Primary, b.now()) {
			m.t.Fatal("the earlier lease should have ended, and a later one should hold")
		}

		for _, class := range []ownership.Class{ownership.Available, ownership.Conserved, ownership.Durable} {
			c := b.counter(m.t, class)
			call, _ := c.call(1)
			_, err := b.owner.authorize(outdated, c.partition(), class, b.o.Clock.Now(), call)
			if redirect, ok := errors.AsType[*base.ElsewhereError](err); !ok || redirect.Holder != "" {
				m.t.Errorf("class %v: got %v, want a redirect that names no member", class, err)
			}
		}
	})
}
