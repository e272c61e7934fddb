package store

import (
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/uptime"
	"github.com/murmurate/murmurate/internal/store/wal"
)

const (
	// runningBucket has the running time of the directory, which adds up across restarts and crashes.
	runningBucket Bucket = "running"
	// runningKey holds an uptime.Log, followed by currentFormat. Release 0.7 ignores that byte, and leaves it
	// out when it saves the log. So the byte shows whether that release has run since, as after a rollback.
	runningKey    = "log"
	currentFormat = 8

	// The pause between two saves of the running time doubles from minSavePause to maxSavePause. So a
	// crash costs at most half of a short run, and an idle node seldom writes.
	minSavePause = 10 * time.Second
	maxSavePause = 10 * time.Minute
	// rewriteEvery is the running time after which the log is compacted, however little it has grown.
	// Deleted and expired records, which are personal data, would otherwise stay in the files of a quiet node.
	rewriteEvery = 24 * time.Hour
)

// runningTime counts the time for which a node uses the journal, and removes what
// expires by that time. It is safe for concurrent use.
type runningTime struct {
	journal *Journal
	// now returns the time that ends periods, in Unix ns.
	now func() int64

	mu  sync.Mutex
	log uptime.Log
	// stored is set once a record of the log has been loaded.
	stored bool
	// ranEarlierRelease is set if the record that was loaded lacks currentFormat. It does not change after that.
	ranEarlierRelease bool
	// startedAt is zero until start. log has the running time up to savedAt.
	startedAt, savedAt time.Time
	// rewrittenAt is the running time of the latest compaction that is known.
	rewrittenAt time.Duration
}

// load takes the stored values of runningKey, the oldest first.
func (r *runningTime) load(value []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.log = uptime.Decode(value)
	r.ranEarlierRelease = len(value) <= len(r.log.Encode())
	if !r.stored {
		// A compaction leaves only the latest value. So one that a stop has interrupted is still due.
		r.rewrittenAt = r.log.Total()
	}
	r.stored = true
}

// start follows the last load. hasData says whether the directory has any records of counters.
func (r *runningTime) start(hasData bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if hasData && !r.stored {
		r.log = uptime.Unknown()
	}
	r.startedAt = time.Now()
	r.savedAt = r.startedAt
}

// saved returns the log as of the latest save.
func (r *runningTime) saved() uptime.Log {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log
}

// maintain is called about once a second. It reports whether it has saved the running time.
func (r *runningTime) maintain() (saved bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	pause := min(max(r.savedAt.Sub(r.startedAt), minSavePause), maxSavePause)
	if !r.saveAfterLocked(pause) {
		return false
	}

	log := r.log
	now := r.now()
	r.journal.log.SetExpired(func(record wal.Record) bool { return isExpiredPeriod(record, log, now) })
	if log.Total()-r.rewrittenAt >= rewriteEvery {
		r.rewrittenAt = log.Total()
		_ = r.journal.writeBacklog() // so that the new files have this running time; checkDisk logs the error
		r.journal.log.CompactSoon()
	}
	return true
}

// stop adds the rest of this run. A start that is refused at once leaves the directory as it was.
func (r *runningTime) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.saveAfterLocked(time.Second)
}

// saveAfterLocked saves the running time, unless less than pause has passed since the last save.
func (r *runningTime) saveAfterLocked(pause time.Duration) (saved bool) {
	ran := time.Since(r.savedAt)
	if r.startedAt.IsZero() || ran < pause {
		return false
	}
	r.savedAt = r.savedAt.Add(ran)
	r.log = r.log.Add(ran, r.now())
	r.journal.Bucket(runningBucket).PutSoon(map[string][]byte{runningKey: append(r.log.Encode(), currentFormat)})
	return true
}
