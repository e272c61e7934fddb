package replica

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

var epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func numbered(n int) limiter.Subject { return limiter.Subject{Hi: uint64(n), Lo: 7} }

// machine is a host with its clocks and its disk, and perhaps a running node.
type machine struct {
	name       string
	replica    *Replica // nil while the node is stopped
	disk       map[string][]byte
	mono       time.Duration
	clockError time.Duration
	suspended  bool
	// network says which machines reach each other.
	network int
	// sent has the last change that went over each open connection.
	sent map[*machine]uint64
}

func (m *machine) runs() bool { return m.replica != nil && !m.suspended }

// world runs replicas as package overrides does, on simulated time.
type world struct {
	random   *rand.Rand
	elapsed  time.Duration
	machines []*machine
	// delivered, if not nil, is called for each message.
	delivered func(from, to *machine)
}

func newWorld(seed uint64) *world { return &world{random: rand.New(rand.NewPCG(seed, 0))} }

func (w *world) wall(m *machine) time.Time { return epoch.Add(w.elapsed + m.clockError) }

// add starts a node on a new machine.
func (w *world) add(hasDisk bool, network int) *machine {
	m := &machine{name: "n" + strconv.Itoa(len(w.machines)), network: network}
	if hasDisk {
		m.disk = make(map[string][]byte)
	}
	w.machines = append(w.machines, m)
	w.start(m)
	return m
}

func (w *world) start(m *machine) {
	m.mono = 0
	m.replica = New(Config{Node: m.name, Process: w.random.Uint64(), Stored: m.disk != nil})
	if skipped := m.replica.Load(m.mono, w.wall(m), m.disk); len(skipped) > 0 {
		panic(skipped[0])
	}
	m.replica.Sweep(m.mono)
	w.disconnect(m)
}

func (w *world) disconnect(m *machine) {
	m.sent = make(map[*machine]uint64)
	for _, other := range w.machines {
		delete(other.sent, m)
	}
}

func (w *world) crash(m *machine) { m.replica = nil }

func (w *world) stop(m *machine) {
	m.replica.MarkDormantUnsaved()
	w.flush(m)
	w.crash(m)
}

func (w *world) flush(m *machine) {
	for m.replica.HasUnsaved() {
		m.write(m.replica.TakeUnsaved(m.mono, w.wall(m)).Records)
	}
}

func (m *machine) write(records map[string][]byte) {
	if m.disk == nil {
		return
	}
	maps.Copy(m.disk, records)
	maps.DeleteFunc(m.disk, func(_ string, value []byte) bool { return value == nil })
}

// damage deletes each value on a disk with a probability of one half.
func (w *world) damage(m *machine) {
	for _, key := range slices.Sorted(maps.Keys(m.disk)) {
		if w.random.IntN(2) == 0 {
			delete(m.disk, key)
		}
	}
}

func (w *world) set(m *machine, subject int, value string, left time.Duration) {
	var c Change
	m.replica.PrepareSet(&c, m.replica.Stamp(w.wall(m)), numbered(subject), []byte(value), left)
	w.commit(m, &c)
}

func (w *world) remove(m *machine, subject int) {
	var c Change
	m.replica.PrepareRemove(&c, m.replica.Stamp(w.wall(m)), numbered(subject))
	w.commit(m, &c)
}

func (w *world) commit(m *machine, c *Change) {
	m.write(c.Records(w.wall(m)))
	m.replica.Commit(m.mono, c)
}

// pass lets time pass. It sends and saves nothing.
func (w *world) pass(d time.Duration) {
	w.elapsed += d
	for _, m := range w.machines {
		if m.runs() {
			m.mono += d
			m.replica.Sweep(m.mono)
		}
	}
}

// live lets time pass for nodes that are connected and save their changes.
func (w *world) live(d time.Duration) {
	w.exchange()
	w.pass(d)
	w.pass(SweepInterval)
	w.exchange()
}

// deliver sends one message of at most limit bytes, and reports whether there was anything to send.
func (w *world) deliver(from, to *machine, limit int) bool {
	if from.sent[to] >= from.replica.Head() {
		return false
	}
	var b []byte
	b, from.sent[to] = from.replica.Since(from.mono, nil, from.sent[to], limit)
	if len(b) == 0 {
		return true
	}
	if err := to.replica.Merge(to.mono, b); err != nil {
		panic(err)
	}
	if w.delivered != nil {
		w.delivered(from, to)
	}
	return true
}

// peers returns the running nodes that m reaches.
func (w *world) peers(m *machine) (peers []*machine) {
	for _, other := range w.machines {
		if other != m && other.runs() && other.network == m.network {
			peers = append(peers, other)
		}
	}
	return peers
}

func (w *world) running() []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return !m.runs() })
}

// exchange delivers messages in a random order until no node has any, and then saves everything.
func (w *world) exchange() {
	running := w.running()
	for round, busy := 0, true; busy; round++ {
		if round > 100 {
			panic("the nodes have something to tell each other without end")
		}
		busy = false
		w.random.Shuffle(len(running), func(i, j int) { running[i], running[j] = running[j], running[i] })
		for _, from := range running {
			for _, to := range w.peers(from) {
				if w.deliver(from, to, 1<<20) {
					busy = true
				}
			}
		}
	}
	for _, m := range running {
		w.flush(m)
	}
}

// shows returns the overrides in force on m, such as "1=a 2=b ".
func (m *machine) shows() (text string) {
	for _, o := range m.replica.All() {
		text += fmt.Sprintf("%d=%s ", o.Subject.Hi, o.Value)
	}
	return text
}
