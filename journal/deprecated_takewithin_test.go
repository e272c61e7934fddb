package journal

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/limiter"
)

// A take that TakeWithin decides is on disk already, and is decided as Table.Do decides it.
// One that it refuses charges nothing.
func TestTakeWithinStaysOnDisk(t *testing.T) {
	t.Parallel()
	j, c := openCounters(t, t.TempDir())
	defer closeCounters(t, j, c)
	var subject limiter.Subject
	covered := 0
	rapid.Check(t, func(t *rapid.T) {
		subject.Hi++
		quota := &limiter.Limit{Name: "q", Algorithm: limiter.Quota, Count: 20_000, Period: time.Hour, Durable: true}
		rate := &limiter.Limit{Name: "r", Algorithm: limiter.TokenBucket, Count: 30, Period: time.Minute}
		limits := rapid.SampledFrom([][]*limiter.Limit{{quota}, {quota, rate}}).Draw(t, "limits")
		table := limiter.NewTable(limiter.TableOptions{})
		model := limiter.NewTable(limiter.TableOptions{})
		at := time.Now()
		for range 30 {
			at = at.Add(rapid.SampledFrom([]time.Duration{0, 0, 0, 0, time.Second, time.Second, time.Hour}).Draw(t, "pause"))
			now := limiter.At(at.UnixNano())
			call := &limiter.Call{Subject: subject}
			cost := rapid.SampledFrom([]int64{1, 1, 1, 0, 7, 19, 19_960}).Draw(t, "cost")
			var marks []limiter.Window
			for _, l := range limits {
				call.Charges = append(call.Charges, limiter.Charge{Limit: l, Tag: l.Tag(), Cost: cost})
				marks = append(marks, limiter.Window{Used: math.MaxInt64})
			}
			id := call.Charges[0].ID(subject)
			got := make([]limiter.Result, len(limits))
			want := make([]limiter.Result, len(limits))
			if c.TakeWithin(table, now, call, got, marks) {
				covered++
			} else {
				if err := table.Do(now, call, got); err != nil {
					t.Fatal(err)
				}
				mustKeep(t, c.Keep(id, table.Window(id), quota.Count))
			}
			if err := model.Do(now, call, want); err != nil || got[0] != want[0] || got[len(got)-1] != want[len(got)-1] {
				t.Fatalf("got %+v, want %+v (%v)", got, want, err)
			}
			w := table.Window(id)
			disk := onDisk(t, j, id)
			if w.Used > 0 && (disk.end != w.End || disk.mark < w.Used || disk.mark >= w.Used+chunkOf(quota.Count)) {
				t.Fatalf("the table has %+v and the disk %+v", w, disk)
			}
			if counted := c.Counted(id).Used; counted != w.Used {
				t.Fatalf("Close would store %d of %d", counted, w.Used)
			}
		}
	})
	if covered == 0 {
		t.Error("no take was covered")
	}
}

func TestIsRejectsAWrapper(t *testing.T) {
	t.Parallel()
	c := new(Counters)
	if !c.Is(c) {
		t.Error("Is does not recognize the Counters itself")
	}
	if c.Is(struct{ *Counters }{c}) {
		t.Error("Is accepts a type that embeds the Counters")
	}
}
