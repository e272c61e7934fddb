package wal

import (
	"bytes"
	"slices"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// Damage can leave any number of zeros before a record, whose header can itself begin with a zero.
func TestScanFindsARecordAfterZeros(t *testing.T) {
	t.Parallel()
	for _, least := range []int64{0, readBytes - 100} {
		for zeros := least; zeros < least+200; zeros++ {
			number, record := recordBeginningWithZero(zeros)
			content := slices.Concat(make([]byte, zeros), record, zeroPage[:], []byte{1}, zeroPage[:])
			f := file{number: number, size: int64(len(content))}

			var offsets []int64
			unreadable, err := f.scan(bytes.NewReader(content), func(e *entry) error {
				offsets = append(offsets, e.offset)
				return nil
			})
			testkit.Must(t, err)
			if !slices.Equal(offsets, []int64{zeros}) || unreadable != 1 {
				t.Fatalf("found records at %v and %d unreadable bytes, want [%d] and 1", offsets, unreadable, zeros)
			}
		}
	}
}

// recordBeginningWithZero finds a file number for which a record at offset begins with a zero.
func recordBeginningWithZero(offset int64) (number uint64, record []byte) {
	for {
		number++
		e := encoder{start: position{file: number, offset: offset}}
		e.add(formatRecord())
		if e.buf[0] == 0 {
			return number, e.buf
		}
	}
}
