package codec

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"
)

// Fields survive a round trip, and every truncation of the message is detected.
func TestReader(t *testing.T) {
	t.Parallel()
	b := AppendShort(binary.LittleEndian.AppendUint64([]byte{7}, math.MaxUint64), "name")
	b = binary.AppendUvarint(AppendShort(b, strings.Repeat("n", 300)), math.MaxInt64)
	read := func(b []byte) (r Reader, same bool) {
		r.Rest = b
		same = r.Uint8() == 7 && r.Uint64() == math.MaxUint64 && string(r.Short()) == "name" &&
			string(r.Short()) == strings.Repeat("n", 255) && r.Uvarint() == math.MaxInt64
		return r, same
	}
	if r, same := read(b); !same || r.Bad || len(r.Rest) > 0 {
		t.Errorf("%+v, the same: %t", r, same)
	}
	for n := range b {
		r, same := read(b[:n])
		if same {
			t.Errorf("cut to %d bytes and the same", n)
		}
		r.Uint8()
		if !r.Bad {
			t.Errorf("cut to %d bytes and not bad", n)
		}
	}
}
