package murmurate

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/journal"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/ring"
)

// dataDir is what outlives the node. The zero value keeps nothing.
type dataDir struct {
	journal   *journal.Journal
	overrides *journal.Records
	counters  *journal.Counters
	places    *journal.Records
	quotasEnd int64 // when the last restored window ends, in Unix ns
	wrongKey  error // set if the records were written with another identity key
}

// placesKey names the latest placement in journal.Placement.
const placesKey = "state"

// keeps reports whether the node has a place for the durable limits of set, as
// an error that says what is missing. A client owns no counters.
func (o *Options) keeps(set *policy.Set) error {
	if o.DataDir != "" || o.Role == cluster.RoleClient {
		return nil
	}
	if names := set.Durable(); len(names) > 0 {
		return fmt.Errorf("limit %s is durable, which needs DataDir: set it, or Durable to false if the counter may be lost with the node",
			strings.Join(names, ", "))
	}
	return nil
}

// openDataDir opens what outlives the node, if it is to.
func (n *Node) openDataDir() error {
	if n.options.DataDir == "" {
		return nil
	}
	j, err := journal.Open(n.options.DataDir, n.options.Logger)
	if err != nil {
		return err
	}
	n.onClose("data directory", func(context.Context) error { return j.Close() })
	now := func() int64 { return n.clock.Now().Wall }
	counters, err := j.CountersBy(n.options.Logger, now, func(s limiter.Subject) int { return ring.Partition(s.Point()) })
	if err != nil {
		return fmt.Errorf("data directory %s: %w", n.options.DataDir, err)
	}
	n.onClose("durable counters", func(context.Context) error { counters.Close(); return nil })
	n.data = dataDir{journal: j, overrides: j.Bucket(journal.Overrides), counters: counters, places: j.Bucket(journal.Placement)}
	return nil
}

// kept is what the owner keeps durable counters in, nil if there is nothing.
func (d *dataDir) kept() cluster.Journal {
	if d.counters == nil {
		return nil
	}
	return d.counters
}

// restore gives the counters of the last run to the table, which nobody uses
// yet.
func (n *Node) restore() error {
	if n.data.counters == nil {
		return nil
	}
	now := n.clock.Now()
	found := make(map[int]struct{})
	err := n.data.counters.Each(func(id limiter.CounterID, w limiter.Window) error {
		found[ring.Partition(id.Subject.Point())] = struct{}{}
		n.data.quotasEnd = max(n.data.quotasEnd, w.End)
		return n.owned.Restore(now, id, w)
	})
	if err != nil {
		return fmt.Errorf("data directory %s: %d durable counters are more than limiter.max_keys; raise it: %w", n.options.DataDir, n.data.counters.Len(), err)
	}
	if n.custody != nil {
		n.custody.Remains(slices.Collect(maps.Keys(found)))
	}
	return nil
}

// lastPlaces returns the placement of the last run with the same cluster hash. A
// placement with another hash moves to a record of its own, so that a run with
// the wrong identity key or label does not make the node forget its peers.
func (d *dataDir) lastPlaces(shared uint64) ([]byte, error) {
	if d.places == nil {
		return nil, nil
	}
	all, err := d.places.All()
	last := all[placesKey]
	if last == nil || sharedOf(last) == shared {
		return last, err
	}
	keyOf := func(shared uint64) string { return fmt.Sprintf("%s-%016x", placesKey, shared) }
	d.places.PutSoon(map[string][]byte{keyOf(sharedOf(last)): last})
	if own := all[keyOf(shared)]; own != nil {
		return own, err
	}
	return last, err // the membership rejects it and logs why
}

// sharedOf returns the cluster hash (Options.shared) that follows the version
// byte of a stored placement, or 0 if there is none.
func sharedOf(placement []byte) uint64 {
	if len(placement) < 1+8 {
		return 0
	}
	return binary.BigEndian.Uint64(placement[1:])
}

// savePlaces returns what keeps the placement, nil if there is nothing.
func (n *Node) savePlaces() func(state []byte) {
	if n.data.places == nil {
		return nil
	}
	return func(state []byte) {
		if err := n.data.places.Put(map[string][]byte{placesKey: state}); err != nil {
			n.data.places.PutSoon(map[string][]byte{placesKey: state})
			n.options.Logger.Error("cannot save the member list; retrying every second",
				"error", err)
		}
	}
}
