package load

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// longest bounds the times that are told apart.
const longest = time.Hour

// Options say how much load there is.
type Options struct {
	// Callers is how many calls are under way at most. Required.
	Callers int
	// Rate is the calls a second of all callers together. 0: each makes its next when the
	// last is answered.
	Rate float64
	// Duration is for how long calls begin. Required.
	Duration time.Duration
	// Calls ends the load earlier, after so many. 0: it does not.
	Calls int64
}

// Result is what came of a load.
type Result struct {
	// Calls is how many were made, and Failed how many of them returned an error.
	Calls, Failed int64
	// Err is the first of those.
	Err error
	// Took is the time from the beginning until the last call had ended.
	Took time.Duration

	times *hdrhistogram.Histogram // in ns
}

// Percentile is the time within which p percent of the calls that did not fail had ended,
// to three digits. A call that found no caller free counts from when it was due, or a stall
// would hide all the calls that it has held up ("coordinated omission").
func (r *Result) Percentile(p float64) time.Duration {
	return time.Duration(r.times.ValueAtPercentile(p))
}

// Run makes the calls, until they are done or ctx ends. call is given the number of its
// caller, and its own among all, each from 0.
func Run(ctx context.Context, o Options, call func(caller int, n int64) error) *Result {
	r := &run{Options: o, began: time.Now(), result: Result{times: hdrhistogram.New(1, int64(longest), 3)}}
	var callers sync.WaitGroup
	for caller := range o.Callers {
		callers.Go(func() {
			for n, from, ok := r.turn(ctx); ok; n, from, ok = r.turn(ctx) {
				r.count(from, call(caller, n))
			}
		})
	}
	callers.Wait()
	r.result.Took = time.Since(r.began)
	return &r.result
}

type run struct {
	Options
	began time.Time
	next  atomic.Int64

	mu     sync.Mutex
	result Result
}

// turn waits until the next call is due, if there is one, and returns from when it counts.
func (r *run) turn(ctx context.Context) (n int64, from time.Duration, ok bool) {
	n = r.next.Add(1) - 1
	now := time.Since(r.began)
	from = now
	if r.Rate > 0 {
		from = time.Duration(min(float64(n)/r.Rate*float64(time.Second), float64(r.Duration)))
	}
	if max(from, now) >= r.Duration || (r.Calls > 0 && n >= r.Calls) {
		return 0, 0, false
	}
	if from > now {
		select {
		case <-time.After(from - now):
		case <-ctx.Done():
		}
		from = time.Since(r.began) // that timers are late is not the doing of who is called
	}
	return n, from, ctx.Err() == nil
}

func (r *run) count(from time.Duration, err error) {
	took := time.Since(r.began) - from
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Calls++
	if err == nil {
		_ = r.result.times.RecordValue(int64(min(took, longest))) // which is within its range
		return
	}
	r.result.Failed++
	if r.result.Err == nil {
		r.result.Err = err
	}
}
