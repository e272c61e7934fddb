package journal

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate/internal/fulltest"
	"github.com/murmurate/murmurate/limiter"
)

// A flipped bit in the head of any page takes no more than one counter, whether
// they have pages of their own or lie in that of the root, and of the words on a
// counter the highest is taken.
func TestCountersOfADamagedFile(t *testing.T) {
	t.Parallel()
	for _, keys := range fulltest.Pick([]uint64{8}, []uint64{8, 200}) {
		dir := t.TempDir()
		j, c := openCounters(t, dir)
		for used := range int64(3) {
			for n := range keys {
				mustKeep(t, c.Keep(idOf(n), limiter.Window{Used: used + 1, End: far}, 1))
			}
		}
		closeCounters(t, j, c)
		path := filepath.Join(dir, fileName)
		file, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		rescued := 0
		for start := 0; start < len(file); start += pageBytes {
			for bit := 0; bit < 8*(headerBytes+elementBytes); bit += 9 { // another one of each byte
				damaged := bytes.Clone(file)
				damaged[start+bit/8] ^= 1 << (bit % 8)
				if err := os.WriteFile(path, damaged, 0o600); err != nil {
					t.Fatal(err)
				}
				whole, err := read(path)
				if err != nil {
					rescued++
				}
				lost := 0
				for n := range keys {
					key := counterKey(idOf(n))
					if r, _ := decodeCounter(key, whole[string(counterBucket)][key]); r.mark != 3 {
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
