package backupfile

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf16"

	"github.com/murmurate/murmurate/limiter"
)

// sampleManifest and sampleCounts are the content of testdata/format-1.backup.
var (
	sampleManifest = &Manifest{
		Header: Header{Created: time.Date(2026, 12, 1, 8, 30, 0, 0, time.UTC), Release: "v1.0.0", Nodes: 5, Identity: 1<<63 + 5},
		Policies: []Policy{
			{Name: "login", ResetVersion: 1796113800000, ResetNode: "n2"},
			{Name: "plan", Limits: []Limit{{Name: "month", Tag: 1<<64 - 2, Durable: true}, {Name: "day", Tag: 7}}},
		},
		Overrides: []Override{
			{Subject: limiter.Subject{Hi: 1, Lo: 2}, Value: []byte(`{"policy":"plan","network":"ipv4/24","blocked":true}`)},
			{Subject: limiter.Subject{Hi: 3, Lo: 4}, Expires: 1796200200e9, Value: []byte(`{"policy":"plan","unlimited":true}`)},
		},
	}
	sampleCounts = []limiter.WindowCount{
		count(5, 1<<64-2, limiter.Quota, 1),
		count(1<<64-1, 0, limiter.Quota, limiter.MaxCount),
		count(9, 11, limiter.FixedWindow, 300),
	}
)

func count(hi, tag uint64, a limiter.Algorithm, used int64) limiter.WindowCount {
	return limiter.WindowCount{
		ID:     limiter.CounterID{Subject: limiter.Subject{Hi: hi, Lo: hi / 2}, Tag: tag, Algorithm: a},
		Window: limiter.Window{Used: used, End: 1798761600e9},
	}
}

func entriesOf(counts []limiter.WindowCount) (entries []Entry) {
	for _, c := range counts {
		entries = append(entries, Entry{WindowCount: c})
	}
	return entries
}

// withCountsBlock returns a file that has c in the kind of block that format 1 uses.
func withCountsBlock(c limiter.WindowCount) []byte {
	var file bytes.Buffer
	w := NewWriter(&file, sampleManifest)
	w.block(blockCounts, appendCount(nil, &c))
	w.Finish()
	return file.Bytes()
}

func recordedFormat1(t testing.TB) []byte {
	t.Helper()
	file, err := os.ReadFile("testdata/format-1.backup")
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func write(t testing.TB, m *Manifest, counts []limiter.WindowCount) []byte {
	t.Helper()
	var file bytes.Buffer
	w := NewWriter(&file, m)
	w.WriteEntries(entriesOf(counts))
	if s, err := w.Finish(); err != nil || s.Bytes != int64(file.Len()) || s.Quotas != int64(len(counts)) {
		t.Fatalf("%+v, %v", s, err)
	}
	return file.Bytes()
}

func read(file []byte) (m *Manifest, counts []limiter.WindowCount, err error) {
	m, _, err = Read(bytes.NewReader(file), func(block []limiter.WindowCount) { counts = append(counts, block...) })
	return m, counts, err
}

// Every later release must read this file. Do not record it again.
func TestRecordedFormat1(t *testing.T) {
	file := recordedFormat1(t)
	m, counts, err := read(file)
	if err != nil || !reflect.DeepEqual(m, sampleManifest) || !slices.Equal(counts, sampleCounts) {
		t.Errorf("%+v, %+v, %v", m, counts, err)
	}
	_, summary, err := Read(iotest.OneByteReader(bytes.NewReader(file)), nil)
	if want := (Summary{Created: sampleManifest.Created, Nodes: 5, Quotas: 3, Overrides: 2, PolicyResets: 1, Bytes: int64(len(file))}); err != nil || summary != want {
		t.Errorf("%+v, %v; want %+v", summary, err, want)
	}
}

func TestCountsSpanBlocks(t *testing.T) {
	const perBlock = entryBlockBytes / 32 // at most, because a count has more than 32 bytes
	for _, size := range []int{0, perBlock, 2*perBlock + 1} {
		want := make([]limiter.WindowCount, size)
		for i := range want {
			want[i] = count(uint64(i), 1, limiter.Quota, int64(i+1))
		}
		if _, got, err := read(write(t, sampleManifest, want)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%d counts: read %d, %v", size, len(got), err)
		}
	}
}

func TestEveryTruncationAndBitFlipIsRefused(t *testing.T) {
	t.Run("format 1", func(t *testing.T) { wantAllDamageRefused(t, recordedFormat1(t)) })
	t.Run("format 2", func(t *testing.T) { wantAllDamageRefused(t, write(t, sampleManifest, sampleCounts)) })
}

func wantAllDamageRefused(t *testing.T, file []byte) {
	t.Helper()
	for i := range file {
		if _, _, err := read(file[:i]); !errors.Is(err, ErrInvalid) || (i > 0 && !strings.Contains(err.Error(), "truncated")) {
			t.Errorf("the first %d bytes: %v", i, err)
		}
		for bit := range 8 {
			file[i] ^= 1 << bit
			if _, _, err := read(file); !errors.Is(err, ErrInvalid) {
				t.Errorf("bit %d of byte %d: %v", bit, i, err)
			}
			file[i] ^= 1 << bit
		}
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	file := write(t, sampleManifest, sampleCounts)
	var compressed, aborted bytes.Buffer
	zip := gzip.NewWriter(&compressed)
	zip.Write(file)
	zip.Close()
	NewWriter(&aborted, sampleManifest).Abort(errors.New("node n2 is unreachable\x1b[2J"))
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(string(file))) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	later := slices.Clone(file)
	later[len(signature)+1] = formatEntries + 1
	for _, test := range []struct {
		file []byte
		want string
	}{
		{nil, "is empty"},
		{[]byte("policies: []\n"), "not written by 'murmurate backup'"},
		{compressed.Bytes(), "compressed"},
		{bytes.ReplaceAll(file, []byte("\r\n"), []byte("\n")), "as text"},
		{slices.Concat([]byte("\xef\xbb\xbf"), file), "as text"},
		{bytes.ReplaceAll(file, []byte("\n"), []byte("\r\n")), "as text"},
		{slices.Concat(file, []byte("\n")), "extra data"},
		{wide, "as text"},
		{later, "format 3"},
		{slices.Concat(file, file), "extra data"},
		{aborted.Bytes(), `"node n2 is unreachable\x1b[2J"`},
		{withCountsBlock(count(1, 1, limiter.TokenBucket, 1)), "a quota count"},
		{withCountsBlock(count(1, 1, limiter.Quota, -1)), "a quota count"},
		{write(t, sampleManifest, []limiter.WindowCount{count(1, 1, limiter.Quota, -1)}), "a quota count"},
		{write(t, &Manifest{Overrides: []Override{{Value: make([]byte, maxOverrideBytes+1)}}}, nil), "an override"},
	} {
		if _, _, err := read(test.file); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, want %s", err, test.want)
		}
	}
}

func TestErrorsOfTheSourceAreNoDamage(t *testing.T) {
	file := write(t, sampleManifest, sampleCounts)
	broken := errors.New("disk error")
	for _, size := range []int{0, 100, len(file)} {
		_, _, err := Read(io.MultiReader(bytes.NewReader(file[:size]), iotest.ErrReader(broken)), nil)
		if !errors.Is(err, broken) || errors.Is(err, ErrInvalid) {
			t.Errorf("after %d bytes: %v", size, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, file := range [][]byte{recordedFormat1(f), write(f, sampleManifest, sampleCounts)} {
		f.Add(file[:len(file)-5-32])
	}
	f.Add([]byte(signature + "\x00\x01H\x00\x00\x00\x02{}"))
	f.Fuzz(func(t *testing.T, content []byte) {
		if _, _, err := read(content); err != nil && !errors.Is(err, ErrInvalid) {
			t.Fatal(err)
		}
		// With a right checksum, mutations reach the end of the reader.
		var signed bytes.Buffer
		w := NewWriter(io.Discard, sampleManifest)
		w.out.Reset(&signed)
		w.sum.Reset()
		w.write(content)
		w.Finish()
		m, counts, err := read(signed.Bytes())
		if err != nil {
			return
		}
		var again bytes.Buffer
		w = NewWriter(&again, m)
		w.WriteEntries(entriesOf(counts))
		if _, err := w.Finish(); err != nil {
			return // Go reads some times that it does not write
		}
		m2, counts2, err := read(again.Bytes())
		if err != nil || !slices.Equal(counts, counts2) || !reflect.DeepEqual(m.Overrides, m2.Overrides) || len(m.Policies) != len(m2.Policies) {
			t.Errorf("the content changed when it was written again: %v", err)
		}
	})
}
