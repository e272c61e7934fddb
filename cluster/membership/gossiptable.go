package membership

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/cluster"
)

// boot is one run of a node, as gossip knows it.
type boot struct {
	// name is unique to the boot.
	name string
	// gossip is the boot's gossip address, as ip:port.
	gossip string
	// config is its Options.ConfigDigest, or 0.
	config uint64
	// protocol is the highest that it speaks.
	protocol uint8
	// note is from its Options.Notes.
	note string
	// outside is its Membership.outside.
	outside bool
	cluster.Member
}

// gossipTable is a copy of memberlist's members, without this node. The copy is needed because
// memberlist modifies its nodes while others read them.
//
// It is memberlist's EventDelegate. memberlist calls it with a lock held, so its methods only
// copy, signal and return. Calls after shutdown are harmless.
type gossipTable struct {
	self string
	// changed signals that the table has changed. Its capacity is 1.
	changed chan struct{}
	// losses signals that a member has died or left. Its capacity is 1.
	losses chan struct{}

	mu   sync.Mutex
	live bootSet
	// lost holds the boots that gossip has declared dead, until keepLost drops them. Their
	// addresses are tried again after a network split.
	lost map[string]boot
	// gone holds the boots that died or left since takeGone was called last.
	gone []boot
}

func newGossipTable(self string) *gossipTable {
	return &gossipTable{
		self:    self,
		changed: make(chan struct{}, 1),
		losses:  make(chan struct{}, 1),
		live:    newBootSet(),
		lost:    make(map[string]boot),
	}
}

// NotifyJoin records a member that has joined or come back.
func (t *gossipTable) NotifyJoin(n *memberlist.Node) { t.put(n) }

// NotifyUpdate records a member's new metadata.
func (t *gossipTable) NotifyUpdate(n *memberlist.Node) { t.put(n) }

// NotifyLeave records that a member is dead or has left.
func (t *gossipTable) NotifyLeave(n *memberlist.Node) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if b, ok := t.live.remove(n.Name); ok {
		t.lost[n.Name] = b
		t.gone = append(t.gone, b)
		cluster.Signal(t.changed)
		cluster.Signal(t.losses)
	}
}

// put records n as alive, unless it is this node.
func (t *gossipTable) put(n *memberlist.Node) {
	if n.Name == t.self {
		return
	}
	m, err := decodeMeta(n.Meta)
	if err != nil {
		return // NotifyAlive has already refused such a node
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.lost, n.Name)
	t.live.put(boot{name: strings.Clone(n.Name), gossip: n.Address(), protocol: m.protocols[1], config: m.config, note: m.note, outside: m.outside, Member: m.Member})
	cluster.Signal(t.changed)
}

// boots returns the live boots in a stable order. The caller must not change the slice.
func (t *gossipTable) boots() []boot {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.live.all()
}

// size returns the number of live boots.
func (t *gossipTable) size() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.live.sorted)
}

// ownerBoots is like boots without the clients, which are most of a large fleet. It keeps a client
// that has the ID of a live or lost owner, because it may be that member's next run.
func (t *gossipTable) ownerBoots() []boot {
	t.mu.Lock()
	defer t.mu.Unlock()
	found := make(map[string]boot)
	addNamesakes := func(id string) {
		for _, namesake := range t.live.byID[id] {
			found[namesake.name] = *namesake
		}
	}
	for id := range t.live.ownerIDs {
		addNamesakes(id)
	}
	for _, b := range t.lost {
		if b.Role == cluster.RoleOwner {
			addNamesakes(b.ID)
		}
	}
	return sortedBoots(found)
}

// client returns the live member with that ID, if it has the client role.
func (t *gossipTable) client(id string) (cluster.Member, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	boots := t.live.byID[id]
	if !representsClient(boots) {
		return cluster.Member{}, false
	}
	return representative(boots).Member, true
}

// clientsExcept returns the number of live members in the client role, other than id.
func (t *gossipTable) clientsExcept(id string) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	if representsClient(t.live.byID[id]) {
		return t.live.clients - 1
	}
	return t.live.clients
}

// hasYielded returns View.HasYielded.
func (t *gossipTable) hasYielded() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.live.yielded > 0
}

// notesExcept returns the note of each live member other than id, unless it is blank.
func (t *gossipTable) notesExcept(id string) map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	notes := maps.Clone(t.live.notes)
	delete(notes, id)
	return notes
}

// lostBoots returns the processes that gossip has declared dead, in a stable order.
func (t *gossipTable) lostBoots() []boot {
	t.mu.Lock()
	defer t.mu.Unlock()
	return sortedBoots(t.lost)
}

// takeGone returns the boots that died or left since it was called last.
func (t *gossipTable) takeGone() []boot {
	t.mu.Lock()
	defer t.mu.Unlock()
	gone := t.gone
	t.gone = nil
	return gone
}

func sortedBoots(m map[string]boot) []boot {
	return slices.SortedFunc(maps.Values(m), compareBoots)
}

func compareBoots(a, b boot) int { return strings.Compare(a.name, b.name) }

// keepLost forgets the dead processes for which keep returns false.
func (t *gossipTable) keepLost(keep func(boot) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.lost, func(_ string, b boot) bool { return !keep(b) })
}

// alive reports whether a live member has this id at this incarnation or above.
func (t *gossipTable) alive(id string, incarnation uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.live.byID[id], func(b *boot) bool { return b.Incarnation >= incarnation })
}

// currentBoots picks the boot that represents each ID. Two boots of one ID are live at once
// when a node restarts before its previous run is declared dead, or when two nodes are given
// the same name.
func currentBoots(boots []boot) map[string]boot {
	chosen := make(map[string]boot, len(boots))
	for _, b := range boots {
		if old, ok := chosen[b.ID]; !ok || b.outranks(old) {
			chosen[b.ID] = b
		}
	}
	return chosen
}

// outranks reports whether b rather than o represents their ID. A boot that is still joining
// loses, so that a new node with a name in use disrupts nothing. Otherwise the newer one wins.
func (b boot) outranks(o boot) bool {
	bj := b.State == cluster.StateJoining
	oj := o.State == cluster.StateJoining
	if bj != oj {
		return oj
	}
	return b.Incarnation > o.Incarnation
}
