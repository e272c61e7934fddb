package limiter

import "testing"

func TestReleasedLayout(t *testing.T) {
	t.Parallel()
	for words, number := range map[struct{ Hi, Lo uint64 }]BatchNumber{
		{}:               {},
		{Hi: 7, Lo: 63}:  {Sequence: 7, Place: 63},
		{Hi: 7, Lo: 130}: {Sequence: 7, Batch: 2, Place: 2},
	} {
		if got := UnpackBatchNumber(words); got != number {
			t.Errorf("UnpackBatchNumber(%+v) = %+v, want %+v", words, got, number)
		}
		if got := number.Pack(); got != words {
			t.Errorf("%+v.Pack() = %+v, want %+v", number, got, words)
		}
	}
}
