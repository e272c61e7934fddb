package accesslog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

var everything = SortFields{Method: true, Host: true, Query: true, Status: true, Duration: true, Headers: []string{"A", "B"}, Attrs: []string{"A"}}

// randomRecords have many equal times, and years that nanoseconds cannot hold.
func randomRecords(n int) []Record {
	random := rand.New(rand.NewPCG(1, 2))
	addrs := []netip.Addr{{}, netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1"), netip.MustParseAddr("::ffff:192.0.2.1")}
	records := make([]Record, n)
	for i := range records {
		records[i] = Record{
			Time: time.Date([]int{1, 1969, 2024, 9999}[random.IntN(4)], 1, 1, 0, 0, random.IntN(9), random.IntN(2)*999_999_999, time.UTC),
			Addr: addrs[random.IntN(4)], Method: "GET", Host: strings.Repeat("\xff", random.IntN(200)), Target: fmt.Sprint("/?n=", i),
			Status: random.IntN(600), Duration: time.Duration(random.Int64()),
			Headers: []Field{{Name: "B", Value: "1"}, {Name: "A"}, {Name: "B", Value: "2"}},
			Attrs:   []Field{{Name: "A", Value: "\x00"}},
		}
	}
	return records
}

func filled(t testing.TB, keep SortFields, size int, records []Record) *Sorter {
	t.Helper()
	s := NewSorter(keep)
	t.Cleanup(s.Close)
	s.bufferSize = size
	for i := range records {
		if err := s.Add(&records[i]); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestOrderIsStableInEveryPass(t *testing.T) {
	t.Parallel()
	records := randomRecords(6000)                   // more than all batches hold
	records[7].Target = strings.Repeat("x", 300<<10) // more than any buffer
	want := slices.Clone(records)
	slices.SortStableFunc(want, func(a, b Record) int { return a.Time.Compare(b.Time) })
	for _, size := range testkit.Pick(t, []int{320 << 10, bufferSize}, []int{500, 5000, 320 << 10, bufferSize}) {
		s := filled(t, everything, size, records)
		for pass := range 2 {
			n := 0
			err := s.Each(func(r *Record) error {
				n++
				if !reflect.DeepEqual(*r, want[n-1]) {
					return fmt.Errorf("record %d is %.200v", n, *r)
				}
				return nil
			})
			if err != nil || n != len(want) || (s.file == nil) != (size == bufferSize) {
				t.Errorf("buffer of %d, pass %d: %d records, %v", size, pass, n, err)
			}
		}
		if first, last := s.Span(); s.Len() != 6000 || !first.Equal(want[0].Time) || !last.Equal(want[5999].Time) {
			t.Errorf("%d records from %v to %v", s.Len(), first, last)
		}
		stop := errors.New("stop")
		if err := s.Each(func(*Record) error { return stop }); !errors.Is(err, stop) {
			t.Errorf("got %v, want the visitor's error", err)
		}
	}
}

func TestOnlySelectedFieldsAreKept(t *testing.T) {
	t.Parallel()
	records := randomRecords(1)
	want := Record{Time: records[0].Time, Addr: records[0].Addr, Target: "/", Headers: []Field{{Name: "A"}}}
	var got Record
	err := filled(t, SortFields{Path: true, Headers: []string{"A"}}, bufferSize, records).Each(func(r *Record) error {
		got = *r
		return nil
	})
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestTemporaryFileHasNoName(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("on Windows the file has a name until it is closed")
	}
	dir := t.TempDir()
	t.Setenv(tempVariable, dir)
	s := filled(t, everything, 1, randomRecords(3))
	if err := s.finish(); err != nil {
		t.Fatal(err)
	}
	info, err := s.file.Stat()
	if names, _ := os.ReadDir(dir); err != nil || len(names) > 0 || info.Mode().Perm() != 0o600 {
		t.Errorf("directory has %v, file is %v, %v", names, info, err)
	}
}

func TestUnusableTemporaryDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	t.Setenv(tempVariable, dir)
	check := func(s *Sorter, want string) {
		t.Helper()
		defer s.Close()
		s.bufferSize = 1
		err := s.Add(&randomRecords(1)[0])
		if err == nil {
			err = s.Each(func(*Record) error { return nil })
		}
		if text := fmt.Sprint(err); !strings.Contains(text, dir) || !strings.Contains(text, "set "+tempVariable) || !strings.Contains(text, want) {
			t.Errorf("got %v", err)
		}
	}
	check(NewSorter(everything), "")
	if full, err := os.OpenFile("/dev/full", os.O_RDWR, 0); err == nil && runtime.GOOS != "windows" { // Wine has it too
		s := NewSorter(everything)
		s.file = full
		check(s, "no space left")
	}
}

func BenchmarkSort(b *testing.B) {
	records := randomRecords(500_000)
	for i := range records {
		records[i].Time = time.Unix(rand.Int64N(86400), 0)
	}
	for b.Loop() {
		if err := filled(b, SortFields{Method: true, Query: true}, bufferSize, records).Each(func(*Record) error { return nil }); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(records)), "ns/record")
}
