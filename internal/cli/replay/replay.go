package replay

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

// Config is a validated configuration, and its name in the report.
type Config struct {
	Name string
	*config.Config
}

const (
	batchSize = 2048
	// prefetchSize is how many requests have their counters and clients fetched together.
	prefetchSize = 32
)

// Replay decides a log's requests and keeps the statistics. It is not safe for concurrent use.
//
// Add matches requests into a batch. A goroutine decides each full batch while the next one
// fills, and then ends, so a Replay needs no closing.
type Replay struct {
	sides       []*side
	requests    int64
	first, last time.Time

	filling, spare []entry
	deciding       sync.WaitGroup

	// While a batch is being decided, these are its goroutine's, and so is all of a side
	// but its matcher.
	clients clientTable
	buckets buckets
	err     error
}

// entry is one request of a batch.
type entry struct {
	time     time.Time
	duration time.Duration
	sides    [sides]matched
}

// New returns a Replay of cfg. If against is not nil, the two are compared.
func New(cfg Config, against *Config) (*Replay, error) {
	configs := []Config{cfg}
	if against != nil {
		configs = append(configs, *against)
	}
	r := &Replay{filling: make([]entry, 0, batchSize), spare: make([]entry, 0, batchSize)}
	for i, c := range configs {
		s, err := newSide(uint8(i), c)
		if err != nil {
			return nil, err
		}
		r.sides = append(r.sides, s)
	}
	return r, nil
}

// Fields returns the fields of a record that the replay reads.
func (r *Replay) Fields() accesslog.SortFields {
	keep := accesslog.SortFields{Method: true}
	for _, s := range r.sides {
		keep.Headers = append(keep.Headers, s.matcher.request.Headers()...)
		keep.Headers = append(keep.Headers, s.matcher.addresses.Headers()...)
		for _, n := range s.matcher.needs {
			n.keep(&keep)
		}
	}
	keep.Headers = slices.Compact(slices.Sorted(slices.Values(keep.Headers)))
	keep.Attrs = slices.Compact(slices.Sorted(slices.Values(keep.Attrs)))
	return keep
}

var errOrder = errors.New("replay: records are not in time order")

// Add replays one request, which must not be earlier than the one before. It does not
// keep record. After an error the Replay is unusable.
func (r *Replay) Add(record *accesslog.Record) error {
	if r.requests == 0 {
		r.first = record.Time
	} else if record.Time.Before(r.last) {
		return errOrder
	}
	r.requests++
	r.last = record.Time

	r.filling = r.filling[:len(r.filling)+1]
	e := &r.filling[len(r.filling)-1]
	e.time = record.Time
	e.duration = record.Duration
	for i, s := range r.sides {
		s.matcher.match(record, &e.sides[i])
	}
	if len(r.filling) < batchSize {
		return nil
	}
	return r.submit()
}

// submit waits for the previous batch, and starts deciding the next.
func (r *Replay) submit() error {
	r.deciding.Wait()
	if r.err != nil {
		return r.err
	}
	batch := r.filling
	r.filling = r.spare[:0]
	r.spare = batch
	r.deciding.Go(func() { r.err = r.decideAll(batch) })
	return nil
}

// flush decides all requests that were added.
func (r *Replay) flush() error {
	if err := r.submit(); err != nil {
		return err
	}
	r.deciding.Wait()
	return r.err
}

func (r *Replay) decideAll(batch []entry) error {
	for chunk := range slices.Chunk(batch, prefetchSize) {
		for _, s := range r.sides {
			r.prepare(s, chunk)
		}
		for i := range chunk {
			if err := r.decide(&chunk[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// prepare hashes the keys of chunk, and prefetches its counters and clients.
func (r *Replay) prepare(s *side, chunk []entry) {
	for i := range chunk {
		chunk[i].sides[s.index].hash()
	}
	for i := range chunk {
		matches := chunk[i].sides[s.index].matches
		for j := range matches {
			s.engine.prefetch(&matches[j])
		}
	}
	for i := range chunk {
		for _, c := range chunk[i].sides[s.index].clients {
			r.clients.prefetch(c.hash)
		}
	}
}

func (r *Replay) decide(e *entry) error {
	var refused [sides]bool
	for i, s := range r.sides {
		if err := s.decide(instant(e.time), &e.sides[i], e.duration); err != nil {
			return err
		}
		refused[i] = !s.outcome.admitted
	}
	for i, s := range r.sides {
		s.countClients(&r.clients, e.sides[i].clients, e.time.Unix(), refused)
	}
	r.buckets.add(&Point{
		Time: e.time, Admitted: oneIf(!refused[0]), Denied: oneIf(refused[0]),
		ShadowDenied: oneIf(r.sides[0].outcome.shadowDenied), AgainstDenied: oneIf(refused[1]),
	})
	return nil
}

func oneIf(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// Report returns the result so far, with at most top clients in each list.
func (r *Replay) Report(top int) (*Report, error) {
	if err := r.flush(); err != nil {
		return nil, err
	}
	report := &Report{
		Requests: r.requests, First: r.first.UTC(), Last: r.last.UTC(),
		Timeline: r.buckets.timeline(), Logs: []Text{}, Warnings: []Text{},
	}
	var newlyDenied Change
	report.Result, newlyDenied = r.sides[0].report(&r.clients, top)
	if len(r.sides) > 1 {
		report.Against = &Comparison{NewlyDenied: newlyDenied}
		report.Against.Result, report.Against.NewlyAdmitted = r.sides[1].report(&r.clients, top)
	}
	for _, s := range r.sides {
		for _, warning := range s.warnings(r.requests) {
			if len(r.sides) > 1 {
				warning = s.result.Config.String() + ": " + warning
			}
			report.Warnings = append(report.Warnings, Text(warning))
		}
	}
	if n := report.Timeline.Outliers; n > 0 {
		report.Warnings = append(report.Warnings, Text("the timeline leaves out "+counted(n, "request")+
			" whose time is far from all others; the totals are complete"))
	}
	return report, nil
}
