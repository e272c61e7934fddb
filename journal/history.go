package journal

import (
	"encoding/binary"
	"log/slog"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// A process cannot tell whether its clock was right when it started. So a
// window that another process opened is not deleted when it seems to have
// ended: it moves to the history bucket, where a later start finds it if the
// clock is then inside that window again. Retention is measured in running
// time, which no clock step changes.
//
// ledger.ChoosePeriod decides which window a counter then has.
//
// A history key is the counter's key and the window's end (big-endian). The
// value is the counter's value followed by a little-endian historyFields.
const (
	historyBucket   Bucket = "history"
	historyKeyBytes        = counterKeyBytes + 8
	// uptimeKey holds the hours for which nodes have run with a non-empty history.
	uptimeKey = "uptime"
	// historyHours is the running time for which an ended window is kept.
	historyHours = 7 * 24
)

// retired is a window in the history.
type retired struct {
	counter
	historyFields
}

type historyFields struct {
	// Uptime is the value of uptimeKey when the record was written.
	Uptime uint64
	ledger.Retirement
}

// retiredOf returns the record of a counter's period.
func retiredOf(id limiter.CounterID, p ledger.Period, uptime uint64) retired {
	return retired{
		counter:       counter{id: id, end: p.End, mark: p.Used},
		historyFields: historyFields{Uptime: uptime, Retirement: p.Retirement},
	}
}

func (r *retired) period() ledger.Period {
	return ledger.Period{Window: r.window(), Retirement: r.Retirement}
}

// historyValue returns nil, which deletes the record, if the mark is 0.
func (r *retired) historyValue() []byte {
	if r.mark == 0 {
		return nil
	}
	value, _ := binary.Append(r.value(), binary.LittleEndian, r.historyFields) // they have a fixed size
	return value
}

func (r *counter) historyKey() string {
	key := []byte(counterKey(r.id))
	key = binary.BigEndian.AppendUint64(key, uint64(r.end))
	return string(key)
}

func (r *counter) window() limiter.Window { return limiter.Window{Used: r.mark, End: r.end} }

func decodeRetired(key string, value []byte) (r retired, ok bool) {
	if len(key) != historyKeyBytes || len(value) < counterValueBytes {
		return r, false
	}
	r.counter, ok = decodeCounter([]byte(key[:counterKeyBytes]), value[:counterValueBytes])
	_, err := binary.Decode(value[counterValueBytes:], binary.LittleEndian, &r.historyFields)
	return r, ok && err == nil
}

// loadUptime sets the uptime from the stored value of uptimeKey.
func (j *Journal) loadUptime(hours []byte) {
	if len(hours) == 8 {
		j.uptime.Store(binary.BigEndian.Uint64(hours))
	}
}

// ageHistory counts one hour of running time and deletes the records that have
// been kept long enough.
func (j *Journal) ageHistory(now int64, log *slog.Logger) {
	history := j.Bucket(historyBucket)
	all, err := history.All()
	if err != nil {
		log.Warn("cannot read ended quota periods to delete them", "error", err)
		return
	}
	delete(all, uptimeKey)
	if len(all) == 0 {
		return
	}

	uptime := j.uptime.Add(1)
	edits := map[string][]byte{uptimeKey: binary.BigEndian.AppendUint64(nil, uptime)}
	for key, value := range all {
		r, ok := decodeRetired(key, value)
		keptLongEnough := ok && r.Uptime+historyHours < uptime
		if keptLongEnough && r.end <= now {
			edits[key] = nil
		}
	}
	history.PutSoon(edits)
}
