package replica

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	seedCount = flag.Int("seeds", 0, "how many seeds TestRandom tries")
	firstSeed = flag.Uint64("seed", 0, "the first seed of TestRandom")
)

// An acknowledged override stays until it expires or is removed, and then stays gone. Nodes are stopped,
// crashed, suspended, split off and replaced for days, on damaged or old disks and with wrong clocks.
func TestRandom(t *testing.T) {
	t.Parallel()
	seeds := testkit.Pick(t, 500, 20_000)
	if *seedCount > 0 {
		seeds = *seedCount
	}
	var judged verdicts
	for seed := *firstSeed; seed < *firstSeed+uint64(seeds); seed++ {
		s := newSearch(seed, &judged)
		if problem := s.run(); problem != "" {
			t.Fatalf("%s\n%s\nrepeat with: go test ./cluster/overrides/internal/replica -run TestRandom -seed %d -seeds 1",
				strings.Join(s.trace, "\n"), problem, seed)
		}
	}
	t.Logf("%+v", judged)
	if seeds >= 500 && min(judged.stays, judged.gone, judged.expired) < 10*seeds {
		t.Errorf("the model has judged too little: %+v", judged)
	}
}

// verdicts counts how often each rule of the model has applied.
type verdicts struct{ stays, gone, expired int }

// commands is a set of an operator's commands, by their index.
type commands uint64

func only(index int) commands { return 1 << index }

// command is a set or a removal that was acknowledged.
type command struct {
	subject int
	isSet   bool
	expires time.Duration // in true time, or Never
	// follows has the commands that this one must win against: those of which its node had heard, or
	// all earlier ones if every clock was right. Any other may win or lose.
	follows commands
}

// knowledge is what a node or a disk would know if it never forgot anything.
type knowledge struct {
	heard commands
	// ended has the overrides that an operator has replaced or removed, or that a witness saw expire.
	ended commands
	// timed has the overrides of which it has a copy that does not expire early.
	timed commands
	// witnessed has the overrides that have been in running nodes all the way from the command to this one.
	witnessed commands
}

func (k *knowledge) add(other knowledge) {
	k.heard |= other.heard
	k.ended |= other.ended
	k.timed |= other.timed
	k.witnessed |= other.witnessed
}

// host is what the model knows about a machine.
type host struct {
	memory, disk knowledge
	// mayHaveHeard also has what a message that was cut short or a damaged disk may have held.
	mayHaveHeard commands
	clockChanged bool

	oldDisk      map[string][]byte
	oldKnowledge knowledge
}

// search is one seed: a world, and the model that judges it.
type search struct {
	*world
	commands   []command
	hosts      map[*machine]*host
	permanent  commands
	mayBeLate  commands // overrides of which a copy was suspended, or was timed by a wrong clock
	wrongClock bool     // whether any clock has been wrong
	judged     *verdicts
	trace      []string
}

func newSearch(seed uint64, judged *verdicts) *search {
	s := &search{world: newWorld(seed), hosts: make(map[*machine]*host), judged: judged}
	s.delivered = func(from, to *machine) { s.hosts[to].mayHaveHeard |= s.hosts[from].mayHaveHeard }
	for range 1 + s.random.IntN(3) {
		s.addMachine(true, 0)
	}
	return s
}

func (s *search) logf(format string, args ...any) {
	s.trace = append(s.trace, fmt.Sprintf(format, args...))
}

func pick[T any](s *search, choices ...T) T { return choices[s.random.IntN(len(choices))] }

func (s *search) run() (problem string) {
	for range 60 {
		s.act(pick(s, s.machines...))
		s.advance(time.Minute)
		if s.random.IntN(2) == 0 {
			problem = s.settle()
		}
		if problem += s.judge(); problem != "" {
			return problem
		}
	}

	s.logf("all return")
	for _, m := range s.machines {
		s.bringBack(m)
		s.move(m, 0)
	}
	return s.settle() + s.judge()
}

func (s *search) act(m *machine) {
	if !m.runs() {
		s.actOnAbsent(m)
		return
	}
	switch n := s.random.IntN(24); {
	case n < 6:
		s.command(m, true)
	case n < 9:
		s.command(m, false)
	case n < 14:
		s.settle()
		d := pick(s, 5*time.Hour, 25*time.Hour, 25*time.Hour, 10*day)
		s.logf("%v pass", d)
		s.advance(d)
	case n < 16:
		s.halt(m, s.random.IntN(2) == 0)
	case n == 16:
		for _, each := range s.running() {
			s.halt(each, false)
		}
	case n == 17:
		s.logf("suspend %s", m.name)
		m.suspended = true
		s.mayBeLate |= s.hosts[m].mayHaveHeard
	case n == 18:
		s.move(m, s.random.IntN(2))
	case n == 19:
		s.changeClock(m)
	case n == 20 && len(s.machines) < 8:
		s.logf("a stranger starts")
		s.addMachine(s.random.IntN(2) == 0, 1)
	case n == 21 && len(s.machines) < 8:
		s.logf("replace %s", m.name)
		s.addMachine(s.random.IntN(3) > 0, m.network)
		s.settle()
		s.halt(m, false)
	case n == 22:
		s.hosts[m].oldDisk = maps.Clone(m.disk)
		s.hosts[m].oldKnowledge = s.hosts[m].disk
	case len(s.peers(m)) > 0:
		to := pick(s, s.peers(m)...)
		s.logf("%s sends a part of its changes to %s", m.name, to.name)
		s.deliver(m, to, 1+s.random.IntN(200))
	}
}

func (s *search) actOnAbsent(m *machine) {
	h := s.hosts[m]
	switch n := s.random.IntN(10); {
	case n < 4:
		s.bringBack(m)
	case n == 4:
		s.changeClock(m)
	case n == 5 && m.replica == nil:
		s.logf("damage the disk of %s", m.name)
		s.damage(m)
		h.disk = knowledge{}
	case n == 6 && m.replica == nil && h.oldDisk != nil:
		s.logf("give %s its old disk", m.name)
		m.disk = maps.Clone(h.oldDisk)
		h.disk = h.oldKnowledge
	}
}

func (s *search) addMachine(hasDisk bool, network int) {
	m := s.add(hasDisk, network)
	s.hosts[m] = &host{}
	s.logf("add %s to network %d; disk: %t", m.name, network, hasDisk)
}

func (s *search) move(m *machine, network int) {
	if m.network != network {
		s.logf("move %s to network %d", m.name, network)
		m.network = network
		s.disconnect(m)
	}
}

func (s *search) changeClock(m *machine) {
	m.clockError = pick(s, 0, 0, year, 8*time.Hour, -8*time.Hour, time.Unix(0, 0).Sub(epoch))
	s.logf("the clock of %s is off by %v", m.name, m.clockError)
	s.wrongClock = s.wrongClock || m.clockError != 0
	s.hosts[m].clockChanged = s.hosts[m].clockChanged || m.clockError != 0
}

func (s *search) halt(m *machine, crashes bool) {
	s.logf("stop %s; crash: %t", m.name, crashes)
	if crashes {
		s.crash(m)
		return
	}
	s.stop(m)
	s.noteSaved(m)
}

func (s *search) noteSaved(m *machine) {
	if m.disk != nil {
		s.hosts[m].disk = s.hosts[m].memory
	}
}

func (s *search) bringBack(m *machine) {
	h := s.hosts[m]
	if m.suspended {
		s.logf("resume %s", m.name)
		m.suspended = false
		s.disconnect(m)
	}
	if m.replica != nil {
		return
	}

	s.logf("start %s", m.name)
	s.start(m)
	h.memory = h.disk
	h.memory.witnessed = 0
	if h.clockChanged {
		// Nothing tells this node how long it was stopped.
		h.memory.timed &= s.permanent
		s.mayBeLate |= h.mayHaveHeard
	}
}

// command sets or removes an override through m.
func (s *search) command(m *machine, isSet bool) {
	h := s.hosts[m]
	index := len(s.commands)
	c := command{subject: s.random.IntN(3), isSet: isSet, expires: Never, follows: h.memory.heard}
	if !s.wrongClock {
		c.follows = only(index) - 1
	}
	learned := knowledge{heard: only(index), timed: only(index), witnessed: only(index)}
	if replaced, found := s.shown(m, c.subject); found {
		learned.ended = only(replaced)
	}

	if isSet {
		left := pick(s, 0, 0, time.Hour, 3*day, 40*day)
		s.logf("%s sets %d=%d for %v", m.name, c.subject, index, left)
		s.set(m, c.subject, strconv.Itoa(index), left)
		if left > 0 {
			c.expires = s.elapsed + left
		}
	} else {
		s.logf("%s removes %d, as command %d", m.name, c.subject, index)
		s.remove(m, c.subject)
	}

	s.commands = append(s.commands, c)
	if c.expires == Never {
		s.permanent |= only(index)
	}
	h.mayHaveHeard |= only(index)
	h.memory.add(learned)
	if m.disk != nil {
		h.disk.add(learned)
	}
}

// shown returns the command whose override is in force on m.
func (s *search) shown(m *machine, subject int) (index int, found bool) {
	o, found := m.replica.Get(numbered(subject))
	if !found {
		return 0, false
	}
	return testkit.Value(strconv.Atoi(string(o.Value))), true
}

// advance lets time pass, and notes the expiries that a witness sees.
func (s *search) advance(d time.Duration) {
	for _, m := range s.running() {
		memory := &s.hosts[m].memory
		for _, o := range m.replica.All() {
			index := testkit.Value(strconv.Atoi(string(o.Value)))
			isWitness := memory.witnessed&^s.mayBeLate&only(index) != 0
			if isWitness && s.commands[index].expires <= s.elapsed+d {
				memory.ended |= only(index)
			}
		}
	}
	s.pass(d)
}

// settle lets the nodes exchange all that they have. Those that reach each other must then agree.
func (s *search) settle() (problem string) {
	s.logf("exchange")
	s.exchange()
	for _, m := range s.running() {
		for _, peer := range s.peers(m) {
			s.hosts[m].memory.add(s.hosts[peer].memory)
			s.hosts[m].mayHaveHeard |= s.hosts[peer].mayHaveHeard
			if !slices.EqualFunc(m.replica.All(), peer.replica.All(), sameValue) {
				problem = fmt.Sprintf("%s has %q, but %s has %q\n", m.name, m.shows(), peer.name, peer.shows())
			}
		}
		s.noteSaved(m)
	}
	return problem
}

func sameValue(a, b Override) bool { return string(a.Value) == string(b.Value) }

// judge returns what is wrong with the overrides in force on any running node.
func (s *search) judge() (problem string) {
	for _, m := range s.running() {
		h := s.hosts[m]
		for index, c := range s.commands {
			if !c.isSet {
				continue
			}
			shown, found := s.shown(m, c.subject)
			inForce := found && shown == index
			hasExpired := c.expires <= s.elapsed
			switch {
			case h.memory.ended&only(index) != 0:
				s.judged.gone++
				if inForce {
					return fmt.Sprintf("override %d is back on %s", index, m.name)
				}
			case hasExpired && s.mayBeLate&only(index) == 0:
				s.judged.expired++
				if inForce {
					return fmt.Sprintf("override %d has not expired on %s", index, m.name)
				}
			case !hasExpired && h.memory.timed&only(index) != 0 && s.isUnrivaled(index, h.mayHaveHeard):
				s.judged.stays++
				if !inForce {
					return fmt.Sprintf("override %d is lost on %s", index, m.name)
				}
			}
		}
	}
	return ""
}

// isUnrivaled reports whether a command must win against all others for its subject among rivals.
func (s *search) isUnrivaled(index int, rivals commands) bool {
	c := s.commands[index]
	rivals &^= c.follows | only(index)
	for i, other := range s.commands {
		if rivals&only(i) != 0 && other.subject == c.subject {
			return false
		}
	}
	return true
}
