package limiter

import "github.com/murmurate/murmurate/internal/invariants"

// checkInvariants checks the size of block i, and the order of the digests at its ends.
func (s *digestSet) checkInvariants(i int) {
	block := s.blocks[i]
	invariants.Check(0 < len(block) && len(block) < maxDigestBlock, "digestSet: a block is neither empty nor full")

	last := block[len(block)-1]
	invariants.Check(block[0].compare(last) <= 0, "digestSet: a block is in order")
	if i+1 < len(s.blocks) {
		invariants.Check(last.compare(s.blocks[i+1][0]) <= 0, "digestSet: the blocks are in order")
	}
}
