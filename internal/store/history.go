package store

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/base/uptime"
	"github.com/murmurate/murmurate/internal/store/wal"
	"github.com/murmurate/murmurate/limiter"
)

// A process cannot tell whether its clock was right when it started. So a
// window that another process opened is not deleted when it seems to have
// ended: it moves to the history bucket, where a later start finds it if the
// clock is then inside that window again. Nothing holds the history in memory.
// Compactions leave out the windows that have ended for certain.
//
// The ledger decides which window a counter then has.
//
// A history key is the counter's key and the window's end (big-endian). The
// value is the counter's value followed by a little-endian historyFields. Older
// directories also have a record "uptime" in the bucket, which is ignored.
const (
	historyBucket   Bucket = "history"
	historyKeyBytes        = counterKeyBytes + 8
	// historyPatience is the running time for which an operator can correct a wrong start.
	historyPatience = uptime.MaxPatience
	// historyMargin is how long after its end a window is kept in any case. It covers a clock that
	// has always been off by a time zone.
	historyMargin = 24 * time.Hour
)

// retired is a window in the history.
type retired struct {
	counter
	historyFields
}

type historyFields struct {
	_ uint64 // older records have a running time here, which nothing reads
	ledger.Retirement
}

// retiredOf returns the record of a counter's period.
func retiredOf(id limiter.CounterID, p ledger.Period) retired {
	return retired{
		counter:       counter{id: id, end: p.End, mark: p.Used},
		historyFields: historyFields{Retirement: p.Retirement},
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

// endOfPeriod returns the end of the window that a key of historyBucket names. ok is false for other keys.
func endOfPeriod(key []byte) (end int64, ok bool) {
	if len(key) != historyKeyBytes {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(key[counterKeyBytes:])), true
}

// isExpiredPeriod reports whether r is a window of the history that no correction of the clock will reopen.
func isExpiredPeriod(r wal.Record, log uptime.Log, now int64) bool {
	if Bucket(r.Bucket) != historyBucket {
		return false
	}
	end, ok := endOfPeriod(r.Key)
	return ok && end <= now-int64(historyMargin) && log.Wait(end, historyPatience) == 0
}
