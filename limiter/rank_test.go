package limiter

import "testing"

func TestAlgorithmsFitBesideTheRank(t *testing.T) {
	t.Parallel()
	for _, a := range Algorithms() {
		if a&(rankBits|cooldownBit) != 0 {
			t.Errorf("the number of %v, %d, overlaps the rank or cooldownBit in cell.kind: make room for it in limiter/rank.go", a, a)
		}
	}
}
