package ledger

import "github.com/murmurate/murmurate/limiter"

// Value is the content of an entry. The zero value means that there is no such entry.
//
// Only for a counter, a [Period] and a marked charge is Units usage. The file of each other kind (kind.go)
// has the functions that make and read its values, and no other code interprets their Units or Extra.
type Value struct {
	// End is when the entry expires, in Unix ns of the cluster's clock.
	End int64
	// Units is a counter's usage. Other kinds keep their main number here; see [Value.rank].
	Units int64
	// Extra holds the further fields of the kind. A later release may append some.
	Extra string
	// single is the last field of most counters; see [Value.storedForm].
	single singleStep
}

// never is the End of an entry that does not expire.
const never = limiter.LifetimeEnd

// Exists reports whether v is an entry, and not its absence.
func (v Value) Exists() bool { return v.End != 0 }

// rank lets a merge compare two values of one key without knowing their kind. The higher rank is the higher
// count, the later time or ticket, or the receipt that is settled. For other kinds the order is
// arbitrary, but the same on all nodes.
func (v Value) rank() int64 { return v.Units }

// Entry is a key with its value. In a list of changes, the zero Value deletes the key.
type Entry struct {
	Key Key
	Value
}

// Count returns e without its Extra.
func (e Entry) Count() limiter.WindowCount {
	return limiter.WindowCount{ID: e.Key, Used: e.Units, End: e.End}
}
