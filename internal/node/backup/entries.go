package backup

import (
	"time"

	"github.com/murmurate/murmurate/internal/backupfile"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/ring"
)

// This file has an owner's side of reading and restoring entries.

// responseBytes is the size at which an owner leaves further partitions to another request.
const responseBytes = 2 << 20

// appendEntry encodes an entry for a message. Release 0.3 has no ledger, and knows only counts.
func appendEntry(data []byte, e backupfile.Entry, hasLedger bool) []byte {
	if hasLedger {
		return backupfile.AppendEntry(data, e)
	}
	return backupfile.AppendCounts(data, backupfile.Counts([]backupfile.Entry{e}))
}

func decodeEntries(entries []backupfile.Entry, data []byte, hasLedger bool) (all []backupfile.Entry, ok bool) {
	if hasLedger {
		return backupfile.DecodeEntries(entries, data)
	}
	return backupfile.DecodeCounts(entries, data)
}

func toLedger(e backupfile.Entry) ledger.Entry {
	return ledger.Entry{Key: e.ID, Value: ledger.Value{End: e.End, Units: e.Used, Extra: e.Extra}}
}

// serveRead answers opReadCounts.
func (s *Service) serveRead(q *request, r *response) error {
	for i, p := range q.Partitions {
		if p < 0 || p >= ring.Partitions {
			return errMalformed
		}
		if q.Ledger && len(r.Data) >= responseBytes {
			r.Partitions = q.Partitions[i:]
			return nil
		}
		entries, err := s.node.Owner.Export(p)
		if err != nil {
			return err
		}
		for _, e := range entries {
			r.Data = appendEntry(r.Data, backupfile.Entry{WindowCount: e.Count(), Extra: e.Extra}, q.Ledger)
		}
	}
	return nil
}

// serveRestore answers opRaiseCounts and opRestoreEntries.
func (s *Service) serveRestore(q *request, r *response) (err error) {
	decoded, ok := decodeEntries(nil, q.Data, q.Op != opRaiseCounts)
	if !ok {
		return errMalformed
	}
	entries := make([]ledger.Entry, len(decoded))
	for i, e := range decoded {
		entries[i] = toLedger(e)
	}
	r.Raised, err = s.node.Owner.Restore(entries, q.Store, time.Now().Add(writeTimeout))
	return err
}
