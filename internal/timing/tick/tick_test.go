package tick

import (
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

func TestWaitsThatBeginApartEndTogether(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(Until(Length))
		began := time.Now()
		time.Sleep(17 * ms)
		first := After(time.Second)
		time.Sleep(503 * ms)
		second := After(500 * ms)
		time.Sleep(470 * ms)
		third := time.After(Until(Length / 2))
		for _, ended := range []<-chan time.Time{first, second, third} {
			if got := (<-ended).Sub(began); got != 21*Length {
				t.Errorf("a wait ended after %v, want %v", got, 21*Length)
			}
		}
	})
}
