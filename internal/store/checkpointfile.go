package store

import (
	"context"
	"errors"
	"iter"
	"os"
	"time"

	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/base/safefile"
)

const (
	// syncBytes is how much of a checkpoint is written between two syncs. The journal's syncs, for which durable
	// checks wait, could otherwise queue behind all of it.
	syncBytes = 1 << 20
	// journalReserve is the free space that a checkpoint of more than syncBytes leaves to the journal.
	journalReserve = 32 << 20
)

var errNoRoom = errors.New("the disk is nearly full, and its remaining space is left to durable counts")

// appendPrefix appends what precedes a state in a checkpoint: Saved.Apart as a byte, and Saved.Through and
// after as signed varints. after is the time from the header's until the state was read.
func appendPrefix(b []byte, s replication.Saved, after time.Duration) []byte {
	return codec.AppendVarints(append(b, codec.FlagIf(s.Apart, 1)), s.Through, int64(after))
}

// cutPrefix moves the prefix of s.State into the fields of s.
func cutPrefix(s *replication.Saved) (after time.Duration, ok bool) {
	r := codec.Reader{Rest: s.State}
	s.Apart = r.Uint8() != 0
	s.Through = r.Varint()
	after = time.Duration(r.Varint())
	s.State = r.Rest
	return after, !r.Bad
}

// writeCheckpoint atomically replaces the named file by the ordinary counters of all, or removes it if there is
// nothing to record. It calls rest after each.
func (d *Dir) writeCheckpoint(ctx context.Context, name string, all iter.Seq[replication.Saved], rest func()) (err error) {
	began := d.clock.Now()
	h := d.headerAt(began)
	var w *snapshotWriter
	defer func() {
		if w != nil {
			w.file.Discard()
		}
	}()

	var record []byte
	unsynced := 0
	for s := range all {
		rest()
		if err := ctx.Err(); err != nil {
			return err
		}

		record = appendPrefix(record[:0], s, time.Duration(s.At.Mono-began.Mono))
		prefixBytes := len(record)
		if len(s.State) > 0 {
			record, err = d.appendOrdinary(record, s.At, s.Partition, s.State)
			if err != nil {
				return err
			}
		}
		if len(record) == prefixBytes && s.Through == 0 {
			continue // it does not even say that the partition was empty
		}

		if w == nil {
			w, err = createSnapshot(d.file(name), checkpointMagic, h)
			if err != nil {
				return err
			}
		}
		if err := w.add(s.Partition, record); err != nil {
			return err
		}
		if unsynced += len(record); unsynced >= syncBytes {
			unsynced = 0
			if err := d.syncDraft(w); err != nil {
				return err
			}
		}
	}

	if w == nil {
		return removeIfExists(d.file(name))
	}
	if err := w.commit(); err != nil {
		return err
	}
	return safefile.SyncDir(os.Open, d.path)
}

// syncDraft syncs what w has written so far, and fails if the disk has no room for more.
func (d *Dir) syncDraft(w *snapshotWriter) error {
	if err := safefile.SyncData(w.file.File); err != nil {
		return err
	}
	if free, known := freeSpace(d.path); known && free < journalReserve {
		return errNoRoom
	}
	return nil
}

const (
	// workSlice is how long a checkpoint keeps a processor at a time.
	workSlice = time.Millisecond
	maxRest   = 20 * time.Millisecond
	// restsUntil is the duration after which a checkpoint stops resting, so that it ends in time on a busy node.
	restsUntil = time.Minute
)

// pacer leaves two thirds of a processor to checks while a checkpoint is written.
type pacer struct{ began, resumed time.Time }

func newPacer() *pacer {
	now := time.Now()
	return &pacer{began: now, resumed: now}
}

func (p *pacer) rest() {
	if worked := time.Since(p.resumed); worked >= workSlice && time.Since(p.began) < restsUntil {
		time.Sleep(min(2*worked, maxRest))
		p.resumed = time.Now()
	}
}
