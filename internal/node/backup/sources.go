package backup

import (
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/ring"
)

// sources says for each partition when the calls of the counts were made. Its owner decides by that whether to add them.
type sources [ring.Partitions]ledger.Source

func sourcesOf(all ledger.Source) *sources {
	s := new(sources)
	for p := range s {
		s[p] = all
	}
	return s
}

// readSources returns those of a file. One of an earlier release says only when it was made.
func (r *restorer) readSources(file *spool) (*sources, error) {
	s := sourcesOf(ledger.Source{Until: r.manifest.Created.UnixNano()})
	_, err := backupfile.Scan(file.reader(), backupfile.Visitor{Entries: func(entries []backupfile.Entry) {
		for _, e := range entries {
			if source, ok := toLedger(e).Source(); ok {
				p := ring.Partition(e.ID.Subject.Point())
				s[p] = ledger.Source{Since: source.Since, Until: max(source.Until, s[p].Until)}
			}
		}
	}})
	return s, err
}

// attachSources appends the source of each partition in counts to the request for its owner.
func (r *restorer) attachSources(requests map[string]*request, counts []backupfile.Entry) {
	var attached [ring.Partitions]bool
	for _, c := range counts {
		p := ring.Partition(c.ID.Subject.Point())
		q := requests[r.owners[p]]
		hasCount := c.IsCount() || toLedger(c).IsUsage()
		if hasCount && q != nil && q.Store && !attached[p] {
			attached[p] = true
			e := r.sources[p].Entry(c.ID.Subject)
			q.Data = backupfile.AppendEntry(q.Data, backupfile.Entry{WindowCount: e.Count(), Extra: e.Extra})
		}
	}
}
