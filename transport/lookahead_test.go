package transport

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

func TestLookaheadPrefetchesTakes(t *testing.T) {
	t.Parallel()
	conserved := call(2, 1)
	held := call(3, 1)
	conserved.Conserve = true
	held.Op = limiter.Hold
	frame := appendEntry(nil, 0, time.Second, []byte{0})
	for _, c := range []*limiter.Call{call(1, 1), conserved, held, call(4, 1), call(5, 1)} {
		encoded, err := encodeCall(nil, c)
		if err != nil {
			t.Fatal(err)
		}
		frame = appendEntry(frame, 0, time.Second, encoded)
	}
	var told []uint64
	ahead := lookahead{codec.Reader{Rest: frame[:len(frame)-1]}, func(s limiter.Subject, tag uint64) {
		if tag == held.Charges[0].Tag {
			told = append(told, s.Lo)
		}
	}}
	ahead.advance(100)
	if !slices.Equal(told, []uint64{1, 2, 4}) {
		t.Errorf("told of %v", told)
	}
}
