package custody

import (
	"testing"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/clustertest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// forgetting is a Journal that notes what it is to forget.
type forgetting struct {
	notebook
	forgotten []limiter.CounterID
}

func (f *forgetting) Forget(ids []limiter.CounterID) { f.forgotten = append(f.forgotten, ids...) }

// The new holder can have counters on its disk before this node knows that they have
// arrived. They go off this disk all the same: a quota that is reset would come back.
func TestKeptBeforeItIsKnownToHaveArrived(t *testing.T) {
	t.Parallel()
	book := &forgetting{}
	table := limiter.NewTable(limiter.TableOptions{Partitions: ring.Partitions, Closed: true})
	c := New(Options{Table: table, Clock: base.NewClock(), Journal: book})
	t.Cleanup(c.Close)
	c.Follow(clustertest.View(t, nil, "a", "b"))
	id := limiter.CounterID{Subject: limiter.Subject{Lo: 7}, Algorithm: limiter.Quota}
	c.handed[batchID{1}] = []limiter.CounterID{id}
	c.moving[ring.Partition(id.Subject.Point())] = "b"
	table.Close(ring.Partition(id.Subject.Point()))
	kept := parcel{kind: parcelKept, id: batchID{1}}
	if answer := c.Receive("b", kept.encode()); answer[0] != answerTaken || len(book.forgotten) != 1 || book.forgotten[0] != id {
		t.Errorf("answered %v, forgotten %v", answer, book.forgotten)
	}
}
