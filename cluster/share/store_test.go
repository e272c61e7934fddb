package share

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// memoryStore is a Store whose PutSoon is lost in a crash until the next Put.
type memoryStore struct{ synced, waiting map[string][]byte }

func (m *memoryStore) All() (map[string][]byte, error)   { return maps.Clone(m.synced), nil }
func (m *memoryStore) PutSoon(records map[string][]byte) { maps.Copy(m.waiting, records) }

func (m *memoryStore) Put(records map[string][]byte) error {
	m.PutSoon(records)
	maps.Copy(m.synced, m.waiting)
	maps.DeleteFunc(m.synced, func(_ string, value []byte) bool { return value == nil })
	clear(m.waiting)
	return nil
}

// startOn returns a new share that has restored a copy of the given records, and its store.
func startOn(t *testing.T, records map[string][]byte) (*shareFixture, *memoryStore) {
	t.Helper()
	store := &memoryStore{synced: make(map[string][]byte), waiting: make(map[string][]byte)}
	maps.Copy(store.synced, records)
	f := newShareFixture(t, "a", "b", "c")
	malformed, err := f.share.Restore(StoreOptions{
		Store:       store,
		AppendLimit: func(b []byte, _ *limiter.Limit) ([]byte, error) { return b, nil },
		ReadLimit:   func(*codec.Reader) *limiter.Limit { return &daily },
	})
	if err != nil || malformed > 0 {
		t.Fatalf("%d malformed records, %v", malformed, err)
	}
	return f, store
}

// The node crashes while its stored usage is on its way to the owner.
func TestStoredUsageIsChargedOnce(t *testing.T) {
	t.Parallel()
	for _, arrives := range []bool{false, true} {
		for _, conserve := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				f, store := startOn(t, nil)
				subjects := f.spend(t, "b", 100, conserve)
				o := &owners{clock: f.share.clock, table: limiter.NewNodeTable(limiter.TableOptions{})}
				o.fault = func(*limiter.Call) (bool, error) { return false, errNoAnswer }
				f.reconcileWith(t, o, time.Second)

				var atCrash map[string][]byte
				o.fault = func(call *limiter.Call) (bool, error) {
					if call.Op == limiter.Peek {
						return true, nil
					}
					if atCrash == nil {
						atCrash = maps.Clone(store.synced)
					}
					return arrives, errNoAnswer
				}
				f.reconcileWith(t, o, time.Second)
				if len(atCrash) != len(subjects) {
					t.Fatalf("%d records at the crash, want %d", len(atCrash), len(subjects))
				}

				f, store = startOn(t, atCrash)
				o.fault = nil
				f.reconcileWith(t, o, time.Second)
				o.wantUsed(t, subjects, 2)
				f.wantNothingPending(t)
				if len(store.synced) > 0 {
					t.Errorf("%d records are left", len(store.synced))
				}
			})
		}
	}
}
