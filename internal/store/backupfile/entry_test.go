package backupfile

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

// sampleEntries and sampleManifest are the content of testdata/format-2.backup.
var sampleEntries = []Entry{
	{WindowCount: sampleCounts[0], Extra: "\x00\x07\x09"},
	{WindowCount: sampleCounts[1]},
	{ID: limiter.CounterID{Algorithm: 0x7f}, End: 1, Extra: "a later kind\r\n"},
}

func writeEntries(t *testing.T, entries []Entry) []byte {
	t.Helper()
	var file bytes.Buffer
	w := NewWriter(&file, sampleManifest)
	w.WriteEntries(entries)
	if s, err := w.Finish(); err != nil || s.Quotas != int64(len(Counts(entries))) {
		t.Fatalf("%+v, %v", s, err)
	}
	return file.Bytes()
}

func readEntries(file []byte) (entries []Entry, err error) {
	_, err = Scan(bytes.NewReader(file), Visitor{Entries: func(block []Entry) { entries = append(entries, block...) }})
	return entries, err
}

// Every later release must read this file. Do not record it again.
func TestRecordedFormat2(t *testing.T) {
	file, err := os.ReadFile("testdata/format-2.backup")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := readEntries(file); err != nil || !slices.Equal(got, sampleEntries) {
		t.Errorf("%+v, %v", got, err)
	}
	if !bytes.Equal(writeEntries(t, sampleEntries), file) {
		t.Error("Writer no longer writes format 2 as it was recorded")
	}
}

func TestLongEntriesSpanBlocks(t *testing.T) {
	long := Entry{WindowCount: sampleCounts[0], Extra: strings.Repeat("x", maxExtraBytes)}
	entries := slices.Repeat([]Entry{long}, 21)
	if got, err := readEntries(writeEntries(t, entries)); err != nil || !slices.Equal(got, entries) {
		t.Errorf("%d entries, %v", len(got), err)
	}
}
