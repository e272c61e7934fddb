package replication

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/ring"
)

func TestDeferredQueueAgreesWithASlice(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var q deferredQueue
	var model []*ownership.Message
	awaited := make(map[scopedPartition][]*ownership.Message)
	pop := func() {
		next := max(slices.IndexFunc(model, finishesAStep), 0)
		if got := q.pop(); got != model[next] {
			t.Fatalf("popped %+v, want %+v", got, model[next])
		}
		model = slices.Delete(model, next, next+1)
	}

	for range 2000 {
		key := scopedPartition{ownership.Scope(random.IntN(2)), random.IntN(3)}
		m := &ownership.Message{Scope: key.scope}
		switch random.IntN(5) {
		case 0:
			m.Body = ownership.Ack{Partition: key.partition}
			awaited[key] = append(awaited[key], m)
		case 1:
			m.Body = snapshotOf(key.partition)
			awaited[key] = append(awaited[key], m)
		case 2:
			m.Body = ownership.Drop{Partition: key.partition}
		case 3:
			if len(model) > 0 {
				pop()
			}
			continue
		default:
			want := slices.DeleteFunc(awaited[key], func(m *ownership.Message) bool { return !slices.Contains(model, m) })
			delete(awaited, key)
			if got := q.takeAwaited(key); !slices.Equal(got, want) {
				t.Fatalf("took %v of %v, want %v", got, key, want)
			}
			model = slices.DeleteFunc(model, func(m *ownership.Message) bool { return slices.Contains(want, m) })
			continue
		}
		q.push(m)
		model = append(model, m)
	}

	for len(model) > 0 {
		pop()
	}
	if q.len() != 0 || q.awaited != nil {
		t.Errorf("%d messages and the index %v are left", q.len(), q.awaited)
	}
}

func finishesAStep(m *ownership.Message) bool {
	_, isSnapshot := m.Body.(ownership.Snapshot)
	return !isSnapshot
}

func snapshotOf(partition int) (s ownership.Snapshot) {
	s.Partition = partition
	return s
}

// A call whose snapshot has been sent must not pay for the snapshots that still wait.
func BenchmarkTakeAwaited(b *testing.B) {
	for _, waiting := range []int{fullScale.BatchMessages, ring.Partitions - 1} {
		b.Run(fmt.Sprint("waiting=", waiting), func(b *testing.B) {
			var q deferredQueue
			for p := range waiting {
				q.push(&ownership.Message{Body: snapshotOf(p)})
			}
			for b.Loop() {
				q.takeAwaited(scopedPartition{partition: waiting})
			}
		})
	}
}
