package wal

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

const bucket = "b"

func record(key, value string) Record { return Record{[]byte(bucket), []byte(key), []byte(value)} }

func create(t testing.TB, records ...Record) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "log")
	testkit.Must(t, Create(dir, slices.Values(records)))
	return dir
}

func open(t testing.TB, dir string) (l *Log, damage error) {
	t.Helper()
	l, damage, err := Open(dir, slog.New(slog.DiscardHandler))
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, l.Close()) })
	return l, damage
}

func contents(t testing.TB, l *Log) map[string]string {
	t.Helper()
	all := make(map[string]string)
	testkit.Must(t, l.Replay(bucket, func(key, value []byte) {
		all[string(key)] = string(value)
		if value == nil {
			delete(all, string(key))
		}
	}))
	return all
}

// A log agrees with a map through changes, deletions, background compactions and restarts.
func TestLogAgreesWithAMap(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	dir := create(t)
	want := make(map[string]string)
	l, _ := open(t, dir)
	for step := range testkit.Pick(t, 150, 300) {
		var records []Record
		for range 1 + random.IntN(100) {
			key := fmt.Sprint(random.IntN(2000))
			r := record(key, strings.Repeat(fmt.Sprint(step), random.IntN(300)))
			switch random.IntN(4) {
			case 0:
				r.Value = nil
				delete(want, key)
			case 1:
				r.Bucket = []byte("other")
			default:
				want[key] = string(r.Value)
			}
			records = append(records, r)
		}
		testkit.Must(t, l.Append(slices.Values(records)))
		if random.IntN(30) == 0 {
			testkit.Must(t, l.Close())
			var damage error
			l, damage = open(t, dir)
			testkit.Must(t, damage)
		}
		if step%10 == 9 && !maps.Equal(contents(t, l), want) {
			t.Fatalf("after step %d, the log differs", step)
		}
	}
	l.compactors.Wait()
	if l.files[0].number < 2 {
		t.Error("the log was never compacted")
	}
}

// sample returns the files of a closed log, which has key i in commit i/3, and its contents.
func sample(t testing.TB) (files map[string][]byte, want map[string]string) {
	t.Helper()
	var records []Record
	for i := range 12 {
		records = append(records, record(fmt.Sprint(i), fmt.Sprint("value ", i)))
	}
	dir := create(t, records[:3]...)
	l, _ := open(t, dir)
	for i := 3; i < len(records); i += 3 {
		testkit.Must(t, l.Append(slices.Values(records[i:i+3])))
		if i == 3 {
			_, err := l.rotate()
			testkit.Must(t, err)
		}
	}
	want = contents(t, l)
	testkit.Must(t, l.Close())
	files = make(map[string][]byte)
	for _, name := range []string{"00000001.base", "00000001.log", "00000002.log"} {
		b, err := os.ReadFile(filepath.Join(dir, name))
		testkit.Must(t, err)
		files[name] = b[:min(len(b), len(bytes.TrimRight(b, "\x00"))+tailBytes)]
	}
	return files, want
}

// openWith opens the sample with one file changed, or removed if content is nil.
func openWith(t testing.TB, files map[string][]byte, name string, content []byte) (l *Log, damage error) {
	t.Helper()
	dir := t.TempDir()
	for other, b := range files {
		if other == name {
			b = content
		}
		if b != nil {
			testkit.Must(t, os.WriteFile(filepath.Join(dir, other), b, 0o600))
		}
	}
	return open(t, dir)
}

func TestAFlippedBitCostsOneRecordAndIsReported(t *testing.T) {
	t.Parallel()
	files, want := sample(t)
	for name, content := range files {
		for at := 0; at < len(content); at += testkit.Pick(t, 7, 1) {
			damaged := bytes.Clone(content)
			damaged[at] ^= 1 << (at % 8)
			l, damage := openWith(t, files, name, damaged)
			got := contents(t, l)
			for key, value := range got {
				if want[key] != value {
					t.Errorf("byte %d of %s: %s has %q", at, name, key, value)
				}
			}
			if lost := len(want) - len(got); lost > 1 || (lost == 1 && damage == nil) {
				t.Errorf("byte %d of %s: %d records are lost; reported: %v", at, name, lost, damage)
			}
			testkit.Must(t, l.Close())
		}
	}
}

func TestATornCommitIsDroppedWhole(t *testing.T) {
	t.Parallel()
	files, _ := sample(t)
	content := files["00000002.log"]
	for length := 0; length < len(content); length += testkit.Pick(t, 7, 1) {
		torn := bytes.Clone(content)
		clear(torn[length:])
		l, damage := openWith(t, files, "00000002.log", torn)
		want := contents(t, l)
		if damage != nil || len(want)%3 != 0 || len(want) < 6 {
			t.Errorf("cut to %d: %d records; damage: %v", length, len(want), damage)
		}
		testkit.Must(t, l.Append(slices.Values([]Record{record("new", "1")})))
		testkit.Must(t, l.Close())
		want["new"] = "1"
		l, damage = open(t, l.dir.Name())
		if damage != nil || !maps.Equal(contents(t, l), want) {
			t.Errorf("cut to %d, and appended to: %v; damage: %v", length, contents(t, l), damage)
		}
		testkit.Must(t, l.Close())
	}
}

// No crash shortens a segment, so one that has lost acknowledged commits is not taken for torn.
func TestATruncatedSegmentIsDamage(t *testing.T) {
	t.Parallel()
	files, _ := sample(t)
	content := files["00000002.log"]
	for length := 0; length < len(content); length += testkit.Pick(t, 7, 1) {
		l, damage := openWith(t, files, "00000002.log", content[:length])
		testkit.Must(t, l.Close())
		if _, again := open(t, l.dir.Name()); damage == nil || again == nil {
			t.Errorf("cut to %d: the first Open reports %v, and the second %v", length, damage, again)
		}
	}
}

func TestMissingAndForeignFilesAreDamage(t *testing.T) {
	t.Parallel()
	files, want := sample(t)
	for _, name := range []string{"00000001.base", "00000001.log"} {
		for what, content := range map[string][]byte{
			"removed": nil, "halved": files[name][:len(files[name])/2], "text": []byte("not a log\n"), "another file": files["00000002.log"],
		} {
			l, damage := openWith(t, files, name, content)
			if got := contents(t, l); damage == nil || len(got) < len(want)-3 {
				t.Errorf("%s %s: %d records; damage: %v", name, what, len(got), damage)
			}
			testkit.Must(t, l.Compact(nil))
			testkit.Must(t, l.Close())
			_, damage = open(t, l.dir.Name())
			if damage != nil {
				t.Errorf("%s %s: after a compaction: %v", name, what, damage)
			}
		}
	}
}

func TestALaterFormatIsRefused(t *testing.T) {
	t.Parallel()
	dir := create(t)
	e := encoder{start: position{file: 1}}
	e.add(Record{Key: []byte(formatKey), Value: []byte("5")})
	e.finish()
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "00000001.base"), e.buf, 0o600))
	if _, _, err := Open(dir, nil); err == nil || !strings.Contains(err.Error(), "run the release that wrote it") {
		t.Errorf("Open: %v", err)
	}
}

func diskBytes(t *testing.T, dir string) (total int64) {
	entries, err := os.ReadDir(dir)
	testkit.Must(t, err)
	for _, e := range entries {
		if info, err := e.Info(); err == nil { // a compaction may have removed it
			total += info.Size()
		}
	}
	return total
}

// "e2e/long/run quotas" makes ten million real checks.
func TestSizeStaysWithinThreeFreshCopies(t *testing.T) {
	t.Parallel()
	const keys, perCommit = 100_000, 2000
	rounds := testkit.Pick(t, 2, 5)
	counters := func(from, n int) func(func(Record) bool) {
		return func(yield func(Record) bool) {
			r := Record{[]byte("counters"), make([]byte, 25), make([]byte, 17)}
			for i := range n {
				le.PutUint64(r.Key, uint64((from+i)%keys))
				yield(r)
			}
		}
	}
	dir := filepath.Join(t.TempDir(), "log")
	testkit.Must(t, Create(dir, counters(0, keys)))
	fresh := diskBytes(t, dir)
	l, _ := open(t, dir)
	for done := 0; done < rounds*keys; done += perCommit {
		testkit.Must(t, l.Append(counters(done, perCommit)))
		if done%keys == 0 {
			l.compactors.Wait() // these commits come faster than any checks
			if size := diskBytes(t, dir); size > 2*fresh {
				t.Fatalf("after %d changes: %d bytes, a fresh copy has %d, and a compaction needs as many", done, size, fresh)
			}
		}
	}
}

// Whatever a segment holds, the log opens and accepts commits.
func FuzzSegment(f *testing.F) {
	files, _ := sample(f)
	f.Add(files["00000002.log"])
	f.Fuzz(func(t *testing.T, content []byte) {
		l, _ := openWith(t, files, "00000002.log", content)
		testkit.Must(t, l.Append(slices.Values([]Record{record("new", "1")})))
		if got := contents(t, l); got["new"] != "1" || got["0"] == "" {
			t.Errorf("got %v", got)
		}
	})
}

// 20,000 checks a second write about 5 MB, even if they have few keys.
func TestOverwritesAreCompactedEveryFewSeconds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "log")
		records := slices.Values([]Record{{Bucket: []byte("b"), Key: []byte("k"), Value: make([]byte, 500_000)}})
		testkit.Must(t, Create(dir, records))
		l, _, err := Open(dir, slog.New(slog.DiscardHandler))
		testkit.Must(t, err)
		defer l.Close()
		for range 40 {
			testkit.Must(t, l.Append(records))
			time.Sleep(100 * time.Millisecond)
		}
		l.compactors.Wait()
		if compactions := l.lastLocked().number - 1; compactions != 2 {
			t.Errorf("%d compactions in 4 s, want 2", compactions)
		}
	})
}
