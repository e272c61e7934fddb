package replication

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	// oneWay is how long a transport message travels, and diskDelay how long a write takes.
	oneWay    = 100 * time.Microsecond
	diskDelay = time.Millisecond
)

var errLost = errors.New("lost")

// mesh is a cluster of drivers on virtual time, without a membership or a transport.
// The nodes have the IDs 1, 2 and so on. Of two, "a" holds the tie-break.
type mesh struct {
	t     *testing.T
	nodes map[string]*meshNode
	// split loses all transport messages while it is set.
	split atomic.Bool
	// tap sees each item as it leaves a node.
	tap atomic.Pointer[func(from *meshNode, it item)]
	// handling returns how long a node takes to handle a transport message with that many items.
	handling atomic.Pointer[func(to *meshNode, items int) time.Duration]
	// network decides how often and when a transport message is delivered, and what its sender learns.
	network atomic.Pointer[func(deliver func() []byte) ([]byte, error)]
	// loseOneWay reports whether a one-way message is lost.
	loseOneWay atomic.Pointer[func(message []byte) bool]
	// connected is when the sessions last came up, if that was not long ago.
	connected atomic.Pointer[time.Time]
	// posted counts the messages of streams that were sent to be answered.
	posted atomic.Int64
}

type meshNode struct {
	*Driver
	owner *Owner
	disk  *memoryDisk
	// isolated loses all messages from and to this node while it is set.
	isolated atomic.Bool
}

// inMesh runs test in a bubble with a cluster of the named nodes.
func inMesh(t *testing.T, names []string, test func(m *mesh)) {
	t.Helper()
	if race.Enabled {
		t.Skip("the race detector can crash in synctest bubbles with many timers")
	}
	synctest.Test(t, func(t *testing.T) {
		m := &mesh{t: t, nodes: make(map[string]*meshNode)}
		for _, name := range names {
			m.add(name)
		}
		m.connect()
		test(m)
	})
}

// inPair is inMesh with the nodes a and b.
func inPair(t *testing.T, test func(m *mesh, a, b *meshNode)) {
	t.Helper()
	t.Parallel()
	inMesh(t, []string{"a", "b"}, func(m *mesh) { test(m, m.nodes["a"], m.nodes["b"]) })
}

// add makes a node, which starts with the next connect.
func (m *mesh) add(name string, strays ...ownership.Stray) *meshNode {
	stored := storedState{Process: ownership.Process{ID: ownership.ID(len(m.nodes) + 1)}, Strays: strays}
	disk := &memoryDisk{state: map[string][]byte{mainPart: unpaged(&stored)}}
	clock := cluster.NewClock()
	table := limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions, Closed: true, Track: true})
	replicas := limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions, Closed: true})
	books, _ := ledger.Start(ledger.Options{Table: table, Replicas: replicas}, disk, clock)
	d := New(Options{Table: table, Replicas: replicas, Clock: clock, Ledger: books})
	m.t.Cleanup(func() {
		disk.stalled.Store(false)
		d.Close()
		books.Close()
	})
	share := share.NewShare(limiter.NewNodeTable(limiter.TableOptions{}), clock, d.view.Load)
	owner := NewOwner(OwnerOptions{Table: table, Clock: clock, Driver: d, Share: share})
	m.nodes[name] = &meshNode{Driver: d, owner: owner, disk: disk}
	return m.nodes[name]
}

// connect tells all nodes of each other, and gives them time to settle.
func (m *mesh) connect() {
	m.introduce()
	time.Sleep(time.Second)
}

func (m *mesh) introduce() {
	names := slices.Sorted(maps.Keys(m.nodes))
	for _, self := range names {
		sessions := make(map[string]cluster.Peer)
		for name, n := range m.nodes {
			if name != self {
				sessions[name] = &meshPeer{mesh: m, name: self, from: m.nodes[self], to: n}
			}
		}
		v := clustertest.View(m.t, sessions, names...)
		v.Self = self
		m.nodes[self].Follow(v)
	}
}

type meshPeer struct {
	clustertest.Peer
	mesh     *mesh
	name     string // of the sender
	from, to *meshNode
}

func (p *meshPeer) Post(_ context.Context, _ time.Time, message []byte) ([]byte, error) {
	var h header
	decodePrefix(message, h.code)
	if h.Number != 0 {
		p.mesh.posted.Add(1)
	}
	return p.carry(message)
}

func (p *meshPeer) isCut() bool {
	return p.mesh.split.Load() || p.from.isolated.Load() || p.to.isolated.Load()
}

// Send reports false during a split, as a session soon does.
func (p *meshPeer) Send(message []byte, _ time.Duration) bool {
	if p.isCut() {
		return false
	}
	if lose := p.mesh.loseOneWay.Load(); lose == nil || !(*lose)(message) {
		p.from.running.Go(func() { _, _ = p.carry(message) })
	}
	return true
}

func (p *meshPeer) Lasts() time.Duration {
	if connected := p.mesh.connected.Load(); connected != nil {
		return time.Since(*connected)
	}
	return time.Hour
}

func (p *meshPeer) carry(message []byte) ([]byte, error) {
	var h header
	items, _ := decodePrefix(message, h.code)
	count := 0
	tap := p.mesh.tap.Load()
	for it := range decodeItems(items) {
		count++
		if tap != nil {
			(*tap)(p.from, it)
		}
	}
	time.Sleep(oneWay)
	if p.isCut() {
		return nil, errLost
	}
	if handling := p.mesh.handling.Load(); handling != nil {
		time.Sleep((*handling)(p.to, count))
	}
	if network := p.mesh.network.Load(); network != nil {
		return (*network)(func() []byte { return p.deliver(message) })
	}
	return p.deliver(message), nil
}

func (p *meshPeer) deliver(message []byte) []byte {
	return p.to.Receive(p.name, message)
}

// watch has see called for each message of the machine as it leaves a node.
func (m *mesh) watch(see func(from *meshNode, message *ownership.Message)) {
	m.tap.Store(new(func(from *meshNode, it item) {
		if message, is := it.(*ownershipItem); is {
			see(from, &message.Message)
		}
	}))
}

// counter is one key's limit of 100 a day.
type counter struct {
	subject limiter.Subject
	class   ownership.Class
}

// counter returns one that the ring assigns to n.
func (n *meshNode) counter(t *testing.T, class ownership.Class) counter {
	t.Helper()
	v := n.view.Load()
	return counter{clustertest.SubjectOf(t, v, v.Self), class}
}

func (c counter) partition() int { return ring.Partition(c.subject.Point()) }

func (c counter) id() limiter.CounterID {
	call, _ := c.call(0)
	return call.Charges[0].ID(c.subject)
}

func (c counter) call(cost int64) (*limiter.Call, []limiter.Result) {
	call, results := clustertest.Take(c.subject, limiter.Limit{
		Algorithm: limiter.FixedWindow, Count: 100, Period: 24 * time.Hour, Durable: c.class == ownership.Durable,
	})
	call.Conserve = c.class == ownership.Conserved
	call.Charges[0].Cost = cost
	return call, results
}

// take asks n itself for units, and waits for the outcome as a router does.
func (n *meshNode) take(c counter, units int64) (admitted bool, err error) {
	call, results := c.call(units)
	kept, err := n.owner.Do(call, results)
	if err == nil && kept != nil {
		err = kept(defaultDeadline)
	}
	return err == nil && results[0].Allowed, err
}

func (n *meshNode) mustTake(t *testing.T, c counter, units int64) {
	t.Helper()
	if admitted, err := n.take(c, units); !admitted {
		t.Fatalf("%d units were not admitted: %v", units, err)
	}
}

// fill has n admit one unit of each of so many new counters in the partition of c.
func (n *meshNode) fill(t *testing.T, c counter, count int) (counters []counter) {
	t.Helper()
	for range count {
		c.subject.Hi++
		n.mustTake(t, c, 1)
		counters = append(counters, c)
	}
	return counters
}

// wantUsed checks the count of counters that n owns, in its table and on its disk.
func (n *meshNode) wantUsed(t *testing.T, counters []counter, units int64) {
	t.Helper()
	for i, c := range counters {
		if table, disk := n.o.Table.Window(c.id()).Used, n.disk.used(c.id()); table != units || disk != units || !n.owner.Has(c.subject) {
			t.Fatalf("counter %d: %d units in the table and %d on disk, want %d", i, table, disk, units)
		}
	}
}

// wantLeft checks that n admits exactly so many more units.
func (n *meshNode) wantLeft(t *testing.T, c counter, units int64) {
	t.Helper()
	if admitted, err := n.take(c, units+1); admitted || err != nil {
		t.Fatalf("%d units with %d left: admitted %t, %v", units+1, units, admitted, err)
	}
	n.mustTake(t, c, units)
}

// memoryDisk is a ledger.Store.
type memoryDisk struct {
	// stalled holds up the writes of entries, but not those of the state.
	stalled atomic.Bool
	// fails is the result of those writes.
	fails error
	// stateFails makes the writes of the state fail.
	stateFails atomic.Bool
	// countersWritten counts the changes of counters.
	countersWritten atomic.Int64

	mu    sync.Mutex
	state map[string][]byte
	// lastSaved has the parts of the latest SaveState.
	lastSaved map[string][]byte
	entries   map[ledger.Key]ledger.Value
}

func (d *memoryDisk) used(id limiter.CounterID) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.entries[id].Units
}

func (d *memoryDisk) Load(func(ledger.Entry)) (damaged bool, err error) {
	d.entries = make(map[ledger.Key]ledger.Value)
	return false, nil
}

func (d *memoryDisk) Write(entries map[ledger.Key]ledger.Value) error {
	time.Sleep(diskDelay)
	for d.stalled.Load() {
		time.Sleep(diskDelay)
	}
	if d.fails != nil {
		return d.fails
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for key, value := range entries {
		d.entries[key] = value
		if key.Algorithm.Windowed() {
			d.countersWritten.Add(1)
		}
	}
	return nil
}

func (d *memoryDisk) TimedOut() {}

func (d *memoryDisk) LoadState(string) (map[string][]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.state), nil
}

func (d *memoryDisk) SaveState(_ string, parts map[string][]byte) error {
	time.Sleep(diskDelay)
	if d.stateFails.Load() {
		return errLost
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.state == nil {
		d.state = make(map[string][]byte)
	}
	maps.Copy(d.state, parts)
	d.lastSaved = parts
	return nil
}

func (d *memoryDisk) stored() *storedState {
	parts, _ := d.LoadState("")
	s, _ := decodeMemberRecord(parts)
	return s
}
