package wire

import (
	"errors"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

func TestValuesAreCountedWhileDecoding(t *testing.T) {
	for _, c := range []struct {
		lookups, values int
		refused         bool
	}{{1, 16_384, false}, {4096, 4, false}, {1, 1_000_000, true}, {1000, 1000, true}, {4097, 0, true}} {
		s := new(Snapshot)
		for range c.lookups {
			s.entries = append(s.entries, entry{Lookup{partHeader, "A"}, make([]string, c.values)})
		}
		var call Call
		err := call.Decode((&Call{Op: Check, Snapshot: s}).Encode())
		kept := 0
		for _, e := range call.Snapshot.entries {
			kept += len(e.values)
		}
		if refused := errors.Is(err, policy.ErrInput) && strings.Contains(err.Error(), "too many"); refused != c.refused || (!refused && err != nil) || kept > 16_384 {
			t.Errorf("%+v: %d values decoded, error %v", c, kept, err)
		}
	}
}
