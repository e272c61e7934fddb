package backup

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/replication"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/ring"
)

// This file has an owner's side of reading and restoring entries.

// responseBytes is the size at which an owner leaves further partitions to another request.
const responseBytes = 2 << 20

func toLedger(e backupfile.Entry) ledger.Entry {
	return ledger.Entry{Key: e.ID, End: e.End, Units: e.Used, Extra: e.Extra}
}

// serveRead answers opReadCounts.
func (s *Service) serveRead(q *request, r *response) error {
	var confirmations []cluster.Kept
	for i, p := range q.Partitions {
		if p < 0 || p >= ring.Partitions {
			return errMalformed
		}
		if len(r.Data) >= responseBytes {
			r.Partitions = q.Partitions[i:]
			break
		}
		entries, confirm, err := s.node.Owner.Export(p)
		if err != nil {
			return err
		}
		confirmations = append(confirmations, confirm)
		for _, e := range entries {
			r.Data = backupfile.AppendEntry(r.Data, backupfile.Entry{WindowCount: e.Count(), Extra: e.Extra})
		}
	}
	deadline := time.Now().Add(replication.ExportTimeout)
	for _, confirm := range confirmations {
		if err := confirm(time.Until(deadline)); err != nil {
			return err
		}
	}
	return nil
}

// serveRestore answers opRestoreEntries.
func (s *Service) serveRestore(q *request, r *response) (err error) {
	decoded, ok := backupfile.DecodeEntries(nil, q.Data)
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
