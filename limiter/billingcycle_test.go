package limiter

import (
	"testing"
	"time"
)

func TestStoredAnchorsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	for anchor, want := range map[int]CycleStart{
		4194305:  {time.January, 1, 0},
		53096447: {time.December, 31, 24*time.Hour - time.Second},
	} {
		if got, ok := CycleOf(anchor); !ok || got != want || want.Anchor() != anchor {
			t.Errorf("%d is %v (%t), want %v, which is %d", anchor, got, ok, want, want.Anchor())
		}
	}
	for _, anchor := range []int{-1, 0, 31, 0x7f, 4194304, 53096449, 1742081400} {
		if IsCycle(anchor) {
			t.Errorf("%d is taken for a cycle", anchor)
		}
	}
}
