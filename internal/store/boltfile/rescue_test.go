package boltfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate/internal/store/boltfile/bolttest"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A flipped bit in any page header costs at most one counter, whether the bucket has its own
// pages or is inline. Of several values of a counter, the highest is recovered.
func TestCountersOfADamagedFile(t *testing.T) {
	t.Parallel()
	for _, keys := range testkit.Pick(t, []uint64{8}, []uint64{8, 200}) {
		path := filepath.Join(t.TempDir(), "file")
		key := func(n uint64) string { return fmt.Sprintf("%025d", n) }
		value := func(used uint64) []byte {
			return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64([]byte{1}, 1<<62), used)
		}
		var transactions []map[string][]byte
		for _, used := range []uint64{254, 255, 256} { // the last is the lowest as a string of bytes
			for n := range keys {
				transactions = append(transactions, map[string][]byte{key(n): value(used)})
			}
		}
		bolttest.Put(t, path, "counters", transactions...)
		file := content(t, path)
		rescued := 0
		for start := 0; start < len(file); start += pageBytes {
			for bit := 0; bit < 8*(headerBytes+elementBytes); bit += 9 { // another one of each byte
				damaged := bytes.Clone(file)
				damaged[start+bit/8] ^= 1 << (bit % 8)
				whole, err := read(t, path, damaged)
				if err != nil {
					rescued++
				}
				lost := 0
				for n := range keys {
					if !bytes.Equal(whole["counters"][key(n)], value(256)) {
						lost++
					}
				}
				if lost > 1 {
					t.Errorf("bit %d of page %d: %d of %d counters are lost: %v", bit, start/pageBytes, lost, keys, err)
				}
			}
		}
		if rescued == 0 {
			t.Error("no damage was noticed")
		}
	}
}
