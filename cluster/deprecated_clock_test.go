package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestClockStartTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ahead := func() time.Time { return time.Now().Add(time.Hour) }
		if got, want := NewClockBy(ahead).Now().Wall, time.Now().UnixNano(); got != want {
			t.Errorf("NewClockBy starts at %d, want the machine's time %d", got, want)
		}
		if got, want := NewClockFrom(ahead).Now().Wall, ahead().UnixNano(); got != want {
			t.Errorf("NewClockFrom starts at %d, want the given clock's time %d", got, want)
		}
	})
}
