package wire

import (
	"io"
	"slices"

	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/policy"
)

// partBytes is about how much one write has.
const partBytes = 64 << 10

// writeRows appends n rows to b, and writes it whenever it is full. It returns what is left to write.
func writeRows(w io.Writer, b []byte, n int, appendRow func(b []byte, i int) []byte) (rest []byte, err error) {
	var pacer sched.Pacer
	b = slices.Grow(b, 2*partBytes)
	for i := 0; i < n && err == nil; i++ {
		pacer.Pace()
		b = appendRow(b, i)
		if len(b) >= partBytes {
			_, err = w.Write(b)
			b = b[:0]
		}
	}
	return b, err
}

// WriteUsageCSV is [AppendUsageCSV] for a node, which must go on deciding checks meanwhile.
func WriteUsageCSV(w io.Writer, rows []policy.UsageRow) error {
	rest, err := writeRows(w, nil, len(rows), func(b []byte, i int) []byte { return AppendUsageCSV(b, rows[i:i+1]) })
	if err == nil {
		_, err = w.Write(rest)
	}
	return err
}
