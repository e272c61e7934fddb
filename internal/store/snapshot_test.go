package store

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/ring"
)

var record = flag.String("record", "", "write a snapshot of the current format to this new file")

const testIdentity = 0x1234

var (
	bucket  = limiter.Limit{Algorithm: limiter.TokenBucket, Count: 60, Period: time.Hour}
	slots   = limiter.Limit{Algorithm: limiter.Concurrency, Count: 3, Period: time.Hour}
	durable = limiter.Limit{Name: "durable", Algorithm: limiter.Quota, Count: 60, Period: 24 * time.Hour, Durable: true}
)

func hourly(a limiter.Algorithm) limiter.Limit {
	return limiter.Limit{Algorithm: a, Count: 60, Period: time.Hour}
}

// run is one run of a node, reduced to its directory and table.
type run struct {
	*Dir
	t          testing.TB
	logged     bytes.Buffer
	partitions []int
}

func begin(t testing.TB, dir string, o limiter.TableOptions) *run {
	t.Helper()
	r := &run{t: t}
	var err error
	r.Dir, err = OpenDir(dir, cluster.NewClock(), slog.New(slog.NewTextHandler(&r.logged, nil)))
	testkit.Must(t, err)
	o.Partitions = ring.Partitions
	if o.MaxKeys == 0 {
		o.MaxKeys = 10_000
	}
	table := limiter.NewNodeTable(o)
	_, err = r.StartLedger(ledger.Options{Table: table, Alone: true}, r.clock)
	testkit.Must(t, err)
	r.partitions = r.LoadSnapshot(table, o.MaxKeys, testIdentity)
	r.LoadCheckpoint(nil, o.MaxKeys)
	return r
}

func beginDefault(t testing.TB, dir string) *run { return begin(t, dir, limiter.TableOptions{}) }

func (r *run) stop() { r.t.Helper(); testkit.Must(r.t, r.Close(context.Background())) }

// crash releases the directory without saving.
func (r *run) crash() { r.table = nil; r.stop() }

func subject(key uint64) limiter.Subject { return limiter.Subject{Hi: ^key, Lo: key} }

func callOf(op limiter.Op, key uint64, l limiter.Limit, cost int64) *limiter.Call {
	return &limiter.Call{Op: op, Subject: subject(key), Charges: []limiter.Charge{{Limit: &l, Tag: l.Tag(), Cost: cost, Group: 1}}}
}

func (r *run) do(call *limiter.Call) limiter.Result {
	var results [1]limiter.Result
	if err := r.table.Do(r.clock.Now(), call, results[:]); err != nil {
		r.t.Fatal(err)
	}
	return results[0]
}

func (r *run) take(key uint64, l limiter.Limit, cost int64) {
	call := callOf(limiter.Take, key, l, cost)
	if !l.Durable {
		r.do(call)
		return
	}
	stored, err := r.ledger.Do(call, make([]limiter.Result, 1))
	testkit.Must(r.t, err)
	testkit.Must(r.t, stored(time.Minute))
}

func (r *run) left(key uint64, l limiter.Limit) int64 {
	return r.do(callOf(limiter.Peek, key, l, 1)).Remaining
}

func (r *run) wantLeft(key uint64, l limiter.Limit, want int64) {
	r.t.Helper()
	if got := r.left(key, l); got != want {
		r.t.Errorf("%v of key %d has %d left, want %d; log:\n%s", l.Algorithm, key, got, want, &r.logged)
	}
}

func (r *run) wantLogged(text string) {
	r.t.Helper()
	if !strings.Contains(r.logged.String(), text) {
		r.t.Errorf("the log lacks %q:\n%s", text, &r.logged)
	}
}

func wantNoSnapshot(t testing.TB, dir string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, snapshotName+"*"))
	files = slices.DeleteFunc(files, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.Name() == runningName && info.Size() == 0
	})
	if len(files) > 0 {
		t.Errorf("left behind: %v", files)
	}
}

// The calls of the recorded snapshots, which hold every kind of record.
var leaky = limiter.Limit{Algorithm: limiter.LeakyBucket, Count: 60, Period: time.Hour, Burst: 59}

func withReceipt(op limiter.Op, id uint64, cost int64) *limiter.Call {
	call := callOf(op, 2, hourly(limiter.FixedWindow), cost)
	call.Receipt = limiter.ReceiptID{Lo: id}
	if op == limiter.Settle {
		call.Charged = 10
	}
	return call
}

func withCooldown() *limiter.Call {
	call := callOf(limiter.Take, 3, bucket, 60)
	call.Charges[0].Cooldown = 2 * time.Hour
	return call
}

func withHold(op limiter.Op, id uint64) *limiter.Call {
	call := callOf(op, 5, bucket, 5)
	call.Hold = limiter.HoldID{Lo: id}
	call.Lapse = time.Second
	return call
}

func spendRecorded(r *run) {
	for _, l := range []limiter.Limit{
		bucket, leaky, hourly(limiter.FixedWindow), hourly(limiter.SlidingWindow), hourly(limiter.SlidingLog), hourly(limiter.Quota),
	} {
		r.take(1, l, 40)
	}
	r.do(withReceipt(limiter.Take, 1, 10))
	r.do(withReceipt(limiter.Take, 2, 10))
	r.do(withReceipt(limiter.Settle, 2, 15))
	r.do(withCooldown())
	r.do(withCooldown())
	acquire := callOf(limiter.Acquire, 4, slots, 1)
	acquire.Lease = limiter.LeaseID{Lo: 1}
	acquire.TTL = 20 * time.Minute
	r.do(acquire)
	r.do(withHold(limiter.Hold, 1))
	r.do(withHold(limiter.Hold, 2))
	r.do(withHold(limiter.Cancel, 2))
}

// checkRecorded runs ten minutes after spendRecorded.
func checkRecorded(r *run) {
	r.wantLeft(1, bucket, 30)
	r.wantLeft(1, leaky, 30)
	for _, a := range []limiter.Algorithm{limiter.FixedWindow, limiter.SlidingWindow, limiter.SlidingLog, limiter.Quota} {
		r.wantLeft(1, hourly(a), 20)
	}
	r.do(withReceipt(limiter.Settle, 2, 15)) // settled before the stop
	r.wantLeft(2, hourly(limiter.FixedWindow), 35)
	r.do(withReceipt(limiter.Settle, 1, 4))
	r.wantLeft(2, hourly(limiter.FixedWindow), 41)
	if got := r.do(withCooldown()); !got.Cooling || got.RetryAfter != 110*time.Minute {
		r.t.Errorf("cool-down: %+v, want 110 more minutes", got)
	}
	r.wantLeft(5, bucket, 60) // the hold has lapsed
	r.wantLeft(4, slots, 2)
	time.Sleep(10 * time.Minute)
	r.wantLeft(4, slots, 3)
}

// TestRecordedSnapshots reads what this and every earlier format version wrote. Never
// change or remove a file in testdata. Virtual time always starts on 2000-01-01.
func TestRecordedSnapshots(t *testing.T) {
	t.Parallel()
	current := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		r := beginDefault(t, current)
		spendRecorded(r)
		r.swapValues(recordedValues)
		r.stop()
	})
	if *record != "" {
		content, err := os.ReadFile(filepath.Join(current, snapshotName))
		testkit.Must(t, err)
		testkit.Must(t, os.WriteFile(*record, content, 0o644))
	}
	files, _ := filepath.Glob("testdata/*.snapshot")
	if len(files) != snapshotVersion {
		t.Fatalf("recordings: %v, want one for each version up to %d", files, snapshotVersion)
	}
	for _, file := range append(files, filepath.Join(current, snapshotName)) {
		content, err := os.ReadFile(file)
		testkit.Must(t, err)
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			testkit.Must(t, os.WriteFile(filepath.Join(dir, snapshotName), content, 0o600))
			time.Sleep(10 * time.Minute)
			r := beginDefault(t, dir)
			defer r.stop()
			checkRecorded(r)
			want := []keyspace.Value{recordedValues[0], recordedValues[1], {}}
			if got := r.swapValues(nil); filepath.Base(file) != "v1.snapshot" && !slices.Equal(got, want) {
				t.Errorf("%s has the values %+v, want %+v", file, got, want)
			}
		})
	}
}

// recordedValues end two days, an hour and a minute after the start of virtual time.
var recordedValues = []keyspace.Value{
	{Kind: keyspace.String, Data: "a\x00\xff", End: 946_857_600_000},
	{Kind: keyspace.Integer, Int: -7, Expires: true, End: 946_688_400_000},
	{Kind: keyspace.String, Data: "brief", Expires: true, End: 946_684_860_000},
}

type overwrite []keyspace.Value

func (o overwrite) Run(p *keyspace.Program, _ time.Duration) bool {
	copy(p.Values, o)
	return true
}

// swapValues stores the values of three keys, and returns the former ones.
func (r *run) swapValues(values overwrite) []keyspace.Value {
	p := &keyspace.Program{Keys: []uint64{1, 2, 3}, Runner: values}
	r.do(new(limiter.NewExecute(callOf(limiter.Peek, 1, bucket, 1).Subject.Lo, p)))
	return p.Loaded
}

// saved returns a directory in which key 1 has 20 left of bucket and 50 of durable, and its snapshot.
func saved(t *testing.T) (dir string, snapshot []byte) {
	dir = t.TempDir()
	r := beginDefault(t, dir)
	r.take(1, bucket, 40)
	r.take(1, durable, 10)
	r.stop()
	snapshot, err := os.ReadFile(filepath.Join(dir, snapshotName))
	testkit.Must(t, err)
	return dir, snapshot
}

func TestUnusableSnapshotIsSkipped(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, good := saved(t)
		try := func(content []byte, reason string) {
			t.Helper()
			testkit.Must(t, os.WriteFile(filepath.Join(dir, snapshotName), content, 0o600))
			r := beginDefault(t, dir)
			r.wantLogged(`level=ERROR msg="skipping saved counters`)
			r.wantLogged(reason)
			r.wantLeft(1, bucket, 60)
			r.wantLeft(1, durable, 50)
			wantNoSnapshot(t, dir)
			r.stop()
		}
		for i := 0; i < len(good); i += testkit.Pick(t, 7, 1) {
			try(good[:i], "damaged or truncated")
			flipped := slices.Clone(good)
			flipped[i] ^= 1 << (i % 8)
			try(flipped, "")
		}
		try(append(slices.Clone(good), 0), "damaged")

		// These have the right checksum.
		with := func(at int, b byte) []byte {
			content := slices.Clone(good[:len(good)-4])
			sum := newChecksum()
			content[at] = b
			sum.Write(content)
			return binary.LittleEndian.AppendUint32(content, sum.Sum32())
		}
		first := binary.Size(header{})
		try(with(8, 3), "format version 3")
		try(with(12, 0), "another identity key")
		try(with(first+3, 0x7f), limiter.ErrState.Error()) // partition
		try(with(first+7, 0x7f), "damaged")                // length
		try(with(first+8, 2), limiter.ErrState.Error())    // version of the state
		try(with(first+9, 0x3f), limiter.ErrState.Error()) // algorithm
	})
}

func TestSnapshotIsUsedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, snapshot := saved(t)
		r := beginDefault(t, dir)
		r.wantLeft(1, bucket, 20)
		wantNoSnapshot(t, dir)
		r.crash()
		// A crash of release 0.7 while it reads or writes a snapshot leaves that under this name.
		testkit.Must(t, os.WriteFile(filepath.Join(dir, runningName), snapshot, 0o600))
		r = beginDefault(t, dir)
		defer r.stop()
		r.wantLeft(1, bucket, 60)
		wantNoSnapshot(t, dir)
	})
}

func TestDurableCountsComeOnlyFromTheJournal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, _ := saved(t)
		testkit.Must(t, os.RemoveAll(filepath.Join(dir, "murmurate.wal")))
		r := beginDefault(t, dir)
		r.wantLeft(1, bucket, 20)
		r.wantLeft(1, durable, 60)

		// A snapshot from before the limit became durable does not replace the journal's count.
		ordinary := durable
		ordinary.Durable = false
		r.take(1, ordinary, 55)
		r.stop()
		other, _ := saved(t)
		testkit.Must(t, os.Rename(filepath.Join(dir, snapshotName), filepath.Join(other, snapshotName)))
		r = beginDefault(t, other)
		defer r.stop()
		r.wantLeft(1, durable, 50)
	})
}

func TestSmallerMaxKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		r := beginDefault(t, dir)
		for key := range uint64(1000) {
			r.take(key, bucket, 40)
		}
		for key := range uint64(10) {
			r.take(key, durable, 10)
		}
		r.stop()
		r = begin(t, dir, limiter.TableOptions{MaxKeys: 110})
		defer r.stop()

		// It loads 165 buckets, as many as a flooded table can have, and then forgets down to MaxKeys.
		r.wantLogged("counters=835 max_keys=110")
		kept := map[int64]int{}
		for key := range uint64(1000) {
			kept[r.left(key, bucket)]++
		}
		if r.table.Len() != 110 || kept[20] != 100 || kept[60] != 900 {
			t.Errorf("%d counters; keys by what they have left: %v", r.table.Len(), kept)
		}
		for key := range uint64(10) {
			r.wantLeft(key, durable, 50)
		}
	})
}

// A clustered node opens a partition only once it knows that no peer has it. If it stops
// before then, it saves the partition again.
func TestClosedPartitionsStayClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir, _ := saved(t)
		r := begin(t, dir, limiter.TableOptions{Closed: true, Track: true})
		if p := ring.Partition(subject(1).Point()); r.table.Has(p) || !slices.Equal(r.partitions, []int{p}) {
			t.Errorf("partition %d is open: %t; restored %v", p, r.table.Has(p), r.partitions)
		}
		r.stop()
		r = beginDefault(t, dir)
		defer r.stop()
		r.wantLeft(1, bucket, 20)
	})
}

func TestCloseWithEndedContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		dir, _ := saved(t)
		if err := beginDefault(t, dir).Close(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("Close: %v, want the context's error", err)
		}
		wantNoSnapshot(t, dir)
		r := beginDefault(t, dir)
		r.wantLeft(1, durable, 50)
		r.wantLeft(1, bucket, 20) // from the checkpoint
		r.do(callOf(limiter.Reset, 1, bucket, 1))
		testkit.Must(t, r.Close(ctx)) // it has only durable counters
	})
}

// almostOver is a context that has not ended, but leaves no time.
type almostOver struct{ context.Context }

func (almostOver) Deadline() (time.Time, bool) { return time.Now().Add(-time.Second), true }

func TestCloseSavesWhatItHasTimeFor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		r := beginDefault(t, dir)
		r.take(0, bucket, 40) // in the first partition
		r.take(1, bucket, 40)
		if err := r.Close(almostOver{t.Context()}); !errors.Is(err, errPartial) {
			t.Errorf("Close: %v, want %v", err, errPartial)
		}
		r = beginDefault(t, dir)
		defer r.stop()
		r.wantLeft(0, bucket, 20)
		r.wantLeft(1, bucket, 60)
	})
}

// BenchmarkSnapshot saves and loads 1,000,000 token buckets. The memory that a load
// allocates includes the table's.
func BenchmarkSnapshot(b *testing.B) {
	const counters = 1_000_000
	o := limiter.TableOptions{MaxKeys: limiter.DefaultMaxKeys, Partitions: ring.Partitions}
	dir := b.TempDir()
	r := begin(b, dir, o)
	defer r.crash()
	for key := range uint64(counters) {
		r.take(key, bucket, 40)
	}
	full := r.table
	b.Run("save", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			testkit.Must(b, r.saveSnapshot(b.Context()))
		}
		info, err := os.Stat(filepath.Join(dir, snapshotName))
		testkit.Must(b, err)
		b.ReportMetric(float64(info.Size())/1e6, "file-MB")
	})
	b.Run("load", func(b *testing.B) {
		b.ReportAllocs()
		var before, after runtime.MemStats
		for b.Loop() {
			b.StopTimer()
			r.table = full
			testkit.Must(b, r.saveSnapshot(b.Context()))
			runtime.GC()
			runtime.ReadMemStats(&before)
			b.StartTimer()
			r.LoadSnapshot(limiter.NewNodeTable(o), o.MaxKeys, testIdentity)
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		if r.table.Len() != counters {
			b.Fatalf("loaded %d counters", r.table.Len())
		}
		b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/1e6, "retained-MB")
	})
}
