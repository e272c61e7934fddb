package limiter

import "testing"

func TestReleasedLayout(t *testing.T) {
	t.Parallel()
	for hold, number := range map[holdID]BatchNumber{
		{}:               {},
		{Hi: 7, Lo: 63}:  {Sequence: 7, Place: 63},
		{Hi: 7, Lo: 130}: {Sequence: 7, Batch: 2, Place: 2},
	} {
		if got := BatchNumberOf(hold); got != number {
			t.Errorf("FromHold(%+v) = %+v, want %+v", hold, got, number)
		}
		if got := number.ToHold(); got != hold {
			t.Errorf("%+v.ToHold() = %+v, want %+v", number, got, hold)
		}
	}
}
