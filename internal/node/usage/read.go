package usage

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/node/storedcall"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	// An owner leaves further partitions to another request after responseBytes or responseTime.
	responseBytes = 2 << 20
	responseTime  = time.Second
	// A reader sleeps after each workSlice, so that checks seldom wait for the processor.
	workSlice = 200 * time.Microsecond
)

// readRequest asks a node for the rows of those partitions that it owns. For each of them, the
// response has its number, the length of its rows in 8 bytes, and the rows.
type readRequest struct {
	*selection
	Partitions []int
	// Only the first Most rows of a partition after After are needed.
	After place
	Most  int
}

// serveRead answers a readRequest.
func (s *Service) serveRead(ctx context.Context, _ string, body []byte) (response []byte, err error) {
	r, err := newReader(body)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	awakeSince := began
	var trouble error
	for _, p := range r.Partitions {
		owns, err := s.node.Owner.ReadUsage(p, &r.book)
		if err != nil {
			trouble = err
		}
		if !owns {
			continue
		}
		response = r.appendPartition(response, p)
		if len(response) >= responseBytes || time.Since(began) >= responseTime {
			break
		}
		if time.Since(awakeSince) >= workSlice {
			if !sleep(ctx, workSlice) {
				return nil, ctx.Err()
			}
			awakeSince = time.Now()
		}
	}
	if len(response) == 0 {
		return nil, trouble
	}
	return response, nil
}

// reader is an owner's state for one request.
type reader struct {
	readRequest
	book  ledger.UsageReader
	byTag map[uint64]*listedLimit
	rows  []row
}

func newReader(body []byte) (*reader, error) {
	r := &reader{readRequest: readRequest{selection: new(selection)}, byTag: make(map[uint64]*listedLimit)}
	err := json.Unmarshal(body, &r.readRequest)
	isUnknown := func(p int) bool { return p < 0 || p >= ring.Partitions }
	if err != nil || len(r.Limits) == 0 || r.Most <= 0 || slices.ContainsFunc(r.Partitions, isUnknown) {
		return nil, errMalformed
	}
	r.book = ledger.UsageReader{Scope: r.Scope, Salt: r.Salt, Limits: make(map[uint64]*limiter.Limit)}
	for _, l := range r.Limits {
		encoded := &codec.Reader{Rest: l.Encoded}
		r.book.Limits[l.Tag] = storedcall.ReadLimit(encoded)
		if encoded.Bad {
			return nil, errMalformed
		}
	}
	return r, nil
}

// appendPartition appends the partition that r.book has just copied.
func (r *reader) appendPartition(b []byte, p int) []byte {
	r.rows = r.rows[:0]
	for a := range r.book.Accounts {
		r.addRows(a)
		if len(r.rows) >= 2*r.Most {
			r.rows = firstRows(r.rows, r.Sort, r.Most)
		}
	}
	b = binary.AppendUvarint(b, uint64(p))
	b = codec.AppendWords(b, 0)
	start := len(b)
	for _, row := range firstRows(r.rows, r.Sort, r.Most) {
		b = row.append(b)
	}
	binary.LittleEndian.PutUint64(b[start-8:], uint64(len(b)-start))
	return b
}

func (r *reader) addRows(a *ledger.Account) {
	if len(r.Fingerprints) > 0 && !slices.Contains(r.Fingerprints, a.Fingerprint) {
		return
	}
	l := r.byTag[a.Tag]
	if l == nil {
		l = new(*limitOf(a, r.Limits))
		if a.Currency != "" { // the limit may have another unit by now
			l.Unit = (&limiter.Limit{Unit: limiter.Money, UnitName: a.Currency}).UnitLabel()
		}
		r.byTag[a.Tag] = l
	}
	if r.LimitName != "" && l.Name != r.LimitName {
		return
	}
	if !r.StoreKeys {
		a.Key = "" // it may be left from before the setting was turned off
	}
	for _, p := range r.periods(a.Periods, l) {
		at := place{Lo: a.Fingerprint.Lo, Tag: a.Tag, End: p.End}
		if at.compare(r.After) <= 0 || (r.OnlyExcess && p.Used <= p.Count) {
			continue
		}
		r.rows = append(r.rows, row{
			place: at, hi: a.Fingerprint.Hi, key: a.Key, name: l.Name, unit: l.Unit, currency: a.Currency,
			start: p.Start, used: p.Used, count: p.Count, unsettled: r.book.IsUnsettled(a, &p),
		})
	}
}
