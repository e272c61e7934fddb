package usage

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/ring"
)

// A page begins with firstStep partitions, which show how many it needs. It reads at most maxStep at a time.
const (
	firstStep = 4
	maxStep   = 512
)

// pageTime ends a page whose filter finds few rows among many, before its caller gives up.
const pageTime = 5 * time.Second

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
	selected, err := s.newSelection(ctx, set, &q, at.Began)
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
	memory.answers.completeSince = at.CompleteSince

	// One further row shows whether there is another page.
	request := &readRequest{selection: selected, After: at.After, Most: q.PageSize + 1, Tiers: true}
	rows, unread, err := s.readRows(ctx, request, selected.partitionsFrom(int(at.Partition)), memory)
	if err != nil {
		return policy.UsagePage{}, err
	}

	listed := rows[:min(len(rows), q.PageSize)]
	page := policy.UsagePage{Rows: selected.publicRows(ctx, listed, keyFormOf(set, q.Policy), horizon), Progress: 1}
	at.CompleteSince = memory.answers.completeSince
	if at.CompleteSince != 0 {
		page.CompleteSince = time.Unix(0, at.CompleteSince).UTC()
	}
	switch {
	case len(rows) > q.PageSize && q.Sort == "":
		at.After = rows[q.PageSize-1].place()
		at.Partition = uint16(at.After.partition())
	case len(unread) > 0:
		at.Partition = uint16(unread[0])
	default:
		return page, nil
	}
	page.NextCursor = at.encode(&q)
	page.Progress = float64(at.Partition) / ring.Partitions
	return page, nil
}

// publicRows returns the rows of a page for its caller.
func (s *selection) publicRows(ctx context.Context, rows []row, form keyForm, horizon int64) []policy.UsageRow {
	page := wire.NewUsageRows(ctx, len(rows))[:0]
	var ids strings.Builder // one allocation for the whole page
	ids.Grow(len(rows) * len(ledger.RowID{}))
	var pacer sched.Pacer
	for _, r := range rows {
		pacer.Pace()
		id := r.id(s.Scope.Policy)
		ids.Write(id[:])
		public := r.public(horizon)
		public.ID = ids.String()[ids.Len()-len(id):]
		public.Key = form.listed(r.key)
		page = append(page, public)
	}
	return page
}

// readRows returns the first q.Most rows of the partitions in due, and the partitions that it has not reached.
func (s *Service) readRows(ctx context.Context, q *readRequest, due []int, memory *pageMemory) (rows []row, unread []int, err error) {
	began := time.Now()
	rows = memory.rows[:0]
	step := firstStep
	rowsRead := 0
	done := 0
	for done < len(due) {
		q.Partitions = due[done:min(done+step, len(due))]
		partitions, err := s.gather(ctx, q, &memory.answers)
		if err != nil {
			return nil, nil, err
		}
		var pacer sched.Pacer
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
		} else if wanted <= 0 || time.Since(began) >= pageTime {
			break
		}
		step = min(wanted*done/(rowsRead+1)+1, maxStep)
	}
	return firstRows(rows, q.Sort, q.Most), due[done:], nil
}

// partitionsFrom returns, in order, those that can have selected rows.
func (s *selection) partitionsFrom(first int) []int {
	due := make([]int, 0, ring.Partitions)
	var ofKeys []int
	for _, fingerprint := range s.Fingerprints {
		ofKeys = append(ofKeys, ring.Partition(fingerprint.Point()))
	}
	for p := first; p < ring.Partitions; p++ {
		if len(ofKeys) == 0 || slices.Contains(ofKeys, p) {
			due = append(due, p)
		}
	}
	return due
}
