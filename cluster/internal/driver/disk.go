package driver

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/ownership"
)

const (
	// diskTimeout bounds the wait for counters to reach the disk.
	diskTimeout = 10 * time.Second
	// saveRetry is the pause after a failed write.
	saveRetry = time.Second
)

// stateStore is a Journal that can also keep the driver's state, as journal.Counters
// can. Without one, each process is a new member and finds its counters as strays.
type stateStore interface {
	LoadState(key string) ([]byte, error)
	SaveState(key string, state []byte) error
}

// storedState is what a data directory remembers: which member it belongs to, that
// member's vote, and the headers of its partitions.
type storedState struct {
	ownership.Process
	ownership.Disk
	Strays []ownership.Stray
}

// stateFormat begins a stored state. Fields may be appended without changing it.
const stateFormat uint8 = 1

func (s *storedState) code(c *coder) {
	format := stateFormat
	number(c, &format)
	c.require(format == stateFormat)
	codeProcess(c, &s.Process)
	optional(c, &s.State.Config, codeConfig)
	codeVote(c, &s.State.Vote)
	list(c, &s.State.Abandoned, codeVersion)
	codeCopies(c, &s.Copies)
	list(c, &s.Strays, codeStray)
}

// disk is the driver's state for the data directory.
type disk struct {
	store    stateStore // nil: there is none
	stateKey string
	hadState bool            // whether an earlier run had stored a configuration
	state    ownership.State // the machine's latest
	dirty    chan struct{}   // has room for one signal to the saver
	unsaved  pendingSave
}

// pendingSave is what the next write of the state depends on, and what depends on it.
type pendingSave struct {
	// counters must be on disk before the headers that describe them.
	counters []base.Kept
	// acks are sent after the write.
	acks []*ownership.Message
	// dropped partitions leave the journal after their headers have.
	dropped []int
}

// load returns the stored state with this run's instance, or a new member's. Each cluster
// hash has its own, so a run with another label or identity key disturbs none.
func (d *Driver) load(shared uint64) *storedState {
	s := new(storedState)
	d.dirty, d.stateKey = make(chan struct{}, 1), fmt.Sprintf("member-%016x", shared)
	if d.store, _ = d.o.Journal.(stateStore); d.store != nil {
		b, err := d.store.LoadState(d.stateKey)
		if err != nil || b != nil && !decode(b, s.code) {
			s = new(storedState)
			d.log.Error("cannot read the stored cluster state; joining as a new member with the stored counters", "error", err)
		}
	}
	for s.ID == 0 {
		s.ID = ownership.ID(rand.Uint64()) //nolint:gosec // an ID is no secret
	}
	s.Instance = max(s.Instance+1, uint64(time.Now().UnixNano()))
	d.state, d.hadState = s.State, s.State.Config != nil
	d.state.Serial = 0
	return s
}

func (d *Driver) saveSoon() { base.Signal(d.dirty) }

// awaitWrite has the next state wait for a write of the journal, unless that is nil.
func (d *Driver) awaitWrite(write base.Kept) {
	if write != nil {
		d.unsaved.counters = append(d.unsaved.counters, write)
	}
}

// persist brings the journal up to date with an operation on the primary tables. before
// is the node's role before it.
func (d *Driver) persist(op ownership.Op, before ownership.Role, attached *payload) {
	transferred := op.Kind == ownership.OpLabel && before == ownership.Replica && op.Copy.Role == ownership.Owner
	switch {
	case op.Kind == ownership.OpMerge:
		d.adopt(op, attached)
	case op.Kind == ownership.OpInstall, transferred && attached != nil:
		d.adopt(op, attached)
		d.trim(op.Partition)
	case d.o.Journal != nil && (op.Kind == ownership.OpDrop || op.Kind == ownership.OpDiscard):
		d.unsaved.dropped = append(d.unsaved.dropped, op.Partition)
	}
	d.saveSoon()
}

// acknowledge sends an Ack once the change that it answers is on disk.
func (d *Driver) acknowledge(ack *ownership.Message) {
	if d.o.Journal != nil && ack.Scope == ownership.Primary {
		d.unsaved.acks = append(d.unsaved.acks, ack)
		d.saveSoon()
	} else if s := d.streamTo(ack.To); s != nil {
		d.enqueueMessage(s, ack, nil)
	}
}

// saver writes the state whenever it has changed, and once more after Close.
func (d *Driver) saver() {
	for failing := false; ; {
		var retry <-chan time.Time
		if failing {
			retry = time.After(saveRetry)
		}
		select {
		case <-d.dirty:
		case <-retry:
		case <-d.ctx.Done():
			if len(d.dirty) > 0 || failing {
				_ = d.save() // the next run makes do with the last state
			}
			return
		}
		err := d.save()
		if err != nil && !failing {
			d.log.Error("cannot save the cluster state; this node cannot vote on membership changes until it can", "error", err)
		}
		failing = err != nil
	}
}

func (d *Driver) save() (err error) {
	d.mu.Lock()
	pending, stored := d.unsaved, storedState{Process: d.self, Disk: ownership.Disk{State: d.state}}
	d.unsaved = pendingSave{}
	for p := range d.scopes[ownership.Primary].partitions {
		h := &d.scopes[ownership.Primary].partitions[p]
		if h.copy.Role != ownership.None {
			stored.Copies = append(stored.Copies, h.copy)
		}
		if h.stray != nil {
			stored.Strays = append(stored.Strays, *h.stray)
		}
	}
	d.mu.Unlock()

	err = waitAll(pending.counters, time.Now().Add(diskTimeout))
	if err == nil && d.store != nil {
		err = d.store.SaveState(d.stateKey, encode(nil, stored.code))
	}
	if !d.update(func() { d.saved(&pending, &stored.State, err) }) && err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.trimDropped(pending.dropped)
	}
	return err
}

// saved follows an attempt to write the state. A broken disk holds up only what needs it:
// votes that another node could depend on, and partitions with durable counters.
func (d *Driver) saved(pending *pendingSave, s *ownership.State, err error) {
	alone := func(c *ownership.Config) bool { return c == nil || len(c.Members) == 1 }
	if err == nil || alone(s.Config) && alone(s.Vote.Value) {
		d.post(ownership.Saved{Serial: s.Serial})
	}
	t := d.scopes[ownership.Primary]
	for _, ack := range pending.acks {
		p := ack.Body.(ownership.Ack).Partition
		if ack.Version != d.authority().Config(ownership.Primary).Version {
			continue
		}
		if err != nil && len(d.marksOf(p, t.copyTable(p), nil)) > 0 {
			d.unsaved.acks = append(d.unsaved.acks, ack)
		} else if s := d.streamTo(ack.To); s != nil {
			d.enqueueMessage(s, ack, nil)
		}
	}
	if err == nil {
		d.trimDropped(pending.dropped)
		return
	}
	d.unsaved.dropped = append(d.unsaved.dropped, pending.dropped...)
	if len(pending.counters) > 0 { // failed writes are not repeated by the journal
		for p := range t.partitions {
			for _, m := range d.marksOf(p, t.copyTable(p), nil) {
				d.awaitWrite(d.o.Journal.Keep(m.ID, cmp.Or(t.partitions[p].marks[m.ID], m.Window), 0))
			}
		}
	}
}

func (d *Driver) trimDropped(partitions []int) {
	for _, p := range partitions {
		d.trim(p)
	}
}
