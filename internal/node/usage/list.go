package usage

import (
	"context"
	"slices"
	"sync"

	"github.com/murmurate/murmurate/internal/base/background"
	"github.com/murmurate/murmurate/internal/web/usagelist"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/ring"
)

// A page begins with firstStep partitions, which show how many it needs. It reads at most maxStep at a time.
const (
	firstStep = 4
	maxStep   = 512
)

// pageMemory is reused, because each garbage collection delays checks.
type pageMemory struct {
	answers answers
	rows    []row
}

var pagePool = sync.Pool{New: func() any { return new(pageMemory) }}

func (m *pageMemory) release() {
	m.answers.reset()
	clear(m.rows[:cap(m.rows)]) // the pool must not keep keys
	pagePool.Put(m)
}

// List implements murmurate.Node.ListUsage.
func (s *Service) List(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
	if err := normalize(&q); err != nil {
		return policy.UsagePage{}, err
	}
	at, err := cursorOf(&q, s.node.Clock.Now().Wall)
	if err != nil {
		return policy.UsagePage{}, err
	}
	set := s.node.Policies()
	selected, err := s.newSelection(set, &q, at.Began)
	if err != nil {
		return policy.UsagePage{}, err
	}

	// The horizon comes first. Otherwise a share could deliver between the two, and an outdated row be final.
	var horizon int64
	if q.Period != policy.CurrentPeriod {
		horizon = s.horizon(ctx)
	}
	memory := pagePool.Get().(*pageMemory)
	defer memory.release()

	// One further row shows whether there is another page.
	rows, err := s.readRows(ctx, &readRequest{selection: selected, After: at.After, Most: q.PageSize + 1}, memory)
	if err != nil {
		return policy.UsagePage{}, err
	}

	page := policy.UsagePage{Rows: usagelist.NewRows(ctx, min(len(rows), q.PageSize)), Progress: 1}
	prefix := keyPrefix(set, q.Policy)
	var pacer background.Pacer
	for i := range page.Rows {
		pacer.Pace()
		rows[i].key = shortKey(rows[i].key, prefix)
		page.Rows[i] = rows[i].public(horizon)
	}
	if len(rows) > q.PageSize && q.Sort == "" {
		at.After = rows[q.PageSize-1].place()
		page.NextCursor = at.encode(&q)
		page.Progress = float64(at.After.partition()) / ring.Partitions
	}
	return page, nil
}

// readRows returns the first q.Most rows of all partitions.
func (s *Service) readRows(ctx context.Context, q *readRequest, memory *pageMemory) ([]row, error) {
	rows := memory.rows[:0]
	due := q.partitionsToRead()
	step := firstStep
	rowsRead := 0
	for done := 0; done < len(due); {
		q.Partitions = due[done:min(done+step, len(due))]
		partitions, err := s.gather(ctx, q, &memory.answers)
		if err != nil {
			return nil, err
		}
		var pacer background.Pacer
		for _, partition := range partitions {
			pacer.Pace()
			rows = append(rows, partition...)
			rowsRead += len(partition)
			if len(rows) >= 2*q.Most {
				rows = firstRows(rows, q.Sort, q.Most)
			}
		}
		memory.rows = rows
		done += len(partitions)

		wanted := q.Most - len(rows)
		if q.Sort != "" {
			wanted = policy.MaxUsagePage // any partition may have the highest
		}
		if wanted <= 0 {
			break
		}
		step = min(wanted*done/(rowsRead+1)+1, maxStep)
	}
	return firstRows(rows, q.Sort, q.Most), nil
}

// partitionsToRead returns, in order, those that can have rows after q.After.
func (q *readRequest) partitionsToRead() []int {
	due := make([]int, 0, ring.Partitions)
	var ofKeys []int
	for _, fingerprint := range q.Fingerprints {
		ofKeys = append(ofKeys, ring.Partition(fingerprint.Point()))
	}
	for p := q.After.partition(); p < ring.Partitions; p++ {
		if len(ofKeys) == 0 || slices.Contains(ofKeys, p) {
			due = append(due, p)
		}
	}
	return due
}
