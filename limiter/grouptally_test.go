package limiter

import "testing"

func TestEachFloodLeavesRoom(t *testing.T) {
	const limit = 1024
	var tally GroupTally[int]
	for group, want := range []int{limit, 128, 64, 32} {
		got := 0
		for ; tally.Admits(group, limit); got++ {
			tally.Add(group, 1)
		}
		if got != want {
			t.Errorf("flood %d took %d records, want %d", group, got, want)
		}
	}
	tally.Add(0, -limit)
	if !tally.Admits(1, limit) || len(tally.held) != 3 {
		t.Errorf("an empty group still takes room: %+v", tally)
	}
}

func TestOnlyAMissingHashHasNoGroup(t *testing.T) {
	for hash, want := range map[uint64]uint32{0: 0, 1 << 32: 1, 1<<32 | 7: 7} {
		if got := GroupOfHash(hash); got != want {
			t.Errorf("GroupOfHash(%#x) = %d, want %d", hash, got, want)
		}
	}
}
