package usage

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/node/storedcall"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	// An owner leaves further partitions to another request after responseBytes or responseTime.
	responseBytes = 2 << 20
	responseTime  = time.Second
)

// readRequest asks a node for the rows of those partitions that it owns.
type readRequest struct {
	*selection
	Partitions []int
	// Only the first Most rows of a partition after After are needed.
	After place
	Most  int
	// Tiers asks for the tiers of the rows. A node of release 0.7 could not read them, and does not set it.
	Tiers bool
}

// serveRead answers a readRequest.
func (s *Service) serveRead(ctx context.Context, _ string, body []byte) ([]byte, error) {
	r := readerPool.Get().(*reader)
	defer readerPool.Put(r)
	if err := r.begin(body); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(r.Limits, func(l listedLimit) bool { return l.Billed }) {
		// Just after an upgrade, the stored descriptions would still say that periods are being dropped.
		s.node.Ledger.ReviewDescriptions()
	}
	began := time.Now()
	var trouble error
	for _, p := range r.Partitions {
		r.pacer.Pace()
		owns, err := s.node.Owner.ReadUsage(p, &r.book)
		if err != nil {
			trouble = err
		}
		if !owns {
			continue
		}
		r.pacer.Pace()
		r.out.addPartition(p, r.selectRows())
		r.noteExpired()
		if len(r.out.response) >= responseBytes || time.Since(began) >= responseTime || ctx.Err() != nil {
			break
		}
	}
	if len(r.out.response) == 0 {
		return nil, trouble
	}
	if r.completeSince != 0 {
		r.out.addCompleteSince(r.completeSince)
	}
	return slices.Clone(r.out.response), nil
}

// reader is an owner's state for one request.
type reader struct {
	readRequest
	book  ledger.UsageReader
	byTag map[uint64]*limitHistory
	zones zoneDates
	terms map[terms]*terms
	rows  []row
	out   encoder
	pacer sched.Pacer

	// survivors has, by tag, the start of the partition's oldest period that had no keep_usage.
	survivors map[uint64]int64
	// completeSince is 0 unless the partitions so far lack periods that the list selects (dropped.go).
	completeSince int64
}

var readerPool = sync.Pool{New: func() any { return new(reader) }}

// begin prepares r for a request. It keeps only the memory of the previous one.
func (r *reader) begin(body []byte) error {
	*r = reader{
		readRequest: readRequest{selection: new(selection)},
		book:        r.book,
		byTag:       make(map[uint64]*limitHistory),
		terms:       make(map[terms]*terms),
		survivors:   make(map[uint64]int64),
		rows:        r.rows,
		out:         encoder{response: r.out.response[:0], indexes: make(map[*terms]int)},
	}
	err := json.Unmarshal(body, &r.readRequest)
	isUnknown := func(p int) bool { return p < 0 || p >= ring.Partitions }
	if err != nil || r.Most <= 0 || slices.ContainsFunc(r.Partitions, isUnknown) {
		return errMalformed
	}
	r.zones = zoneDates{period: r.Period, byName: make(map[string]zoneDate)}
	r.book.Scope = r.Scope
	r.book.Salt = r.Salt
	r.book.Resets = r.Resets
	r.book.Limits = make(map[uint64]*limiter.Limit)
	for _, l := range r.Limits {
		encoded := &codec.Reader{Rest: l.Encoded}
		r.book.Limits[l.Tag] = storedcall.ReadLimit(encoded)
		if encoded.Bad {
			return errMalformed
		}
	}
	return nil
}

// selectRows returns the rows of the partition that r.book has just copied.
func (r *reader) selectRows() []row {
	r.rows = r.rows[:0]
	for a := range r.book.Accounts {
		r.pacer.Pace()
		r.addRows(a)
		if len(r.rows) >= 2*r.Most {
			r.rows = firstRows(r.rows, r.Sort, r.Most)
		}
	}
	return firstRows(r.rows, r.Sort, r.Most)
}

func (r *reader) addRows(a *ledger.Account) {
	history := r.byTag[a.Tag]
	if history == nil {
		history = newLimitHistory(a, r.selection)
		r.byTag[a.Tag] = history
	}
	r.noteAccount(a, &history.current)
	if !r.selectsKey(a) {
		return
	}
	history.load(a, r.book.Descriptions)
	if !r.StoreKeys {
		a.Key = "" // it may be left from before the setting was turned off
	}
	for _, p := range r.periods(a.Periods, history, &r.zones) {
		at := place{Lo: a.Fingerprint.Lo, Tag: a.Tag, End: p.End}
		if at.compare(r.After) <= 0 || (r.OnlyExcess && p.Excess() == 0) {
			continue
		}

		// A job that selects a limit by its new name must still get the periods from before it was renamed.
		l := history.describe(&p, r.At)
		if r.LimitName == "" || r.LimitName == l.Name || r.LimitName == history.current.Name {
			r.addRow(a, &p, l)
		}
	}
}

func (r *reader) addRow(a *ledger.Account, p *ledger.UsagePeriod, l *ledger.LimitDescription) {
	t := terms{
		tag: a.Tag, name: l.Name, unit: l.Unit, currency: a.Currency,
		start: p.Start, end: p.End, count: p.Count, unsettled: r.book.IsUnsettled(a, p),
	}
	if r.Tiers {
		t.tier = p.Tier
	}
	shared := r.terms[t]
	if shared == nil {
		shared = new(t)
		if a.Currency != "" { // the limit may have had another unit by the end of the period
			shared.unit = (&limiter.Limit{Unit: limiter.Money, UnitName: a.Currency}).UnitLabel()
		}
		r.terms[t] = shared
	}
	r.rows = append(r.rows, row{terms: shared, fingerprint: a.Fingerprint, key: a.Key, used: p.Used, excess: p.Excess()})
}
