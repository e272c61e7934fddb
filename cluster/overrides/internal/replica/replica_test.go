package replica

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// agedCluster returns three nodes with 100 permanent blocks. An override that was set after them has
// expired, and its tombstone is gone.
func agedCluster(t *testing.T) (*world, []*machine) {
	t.Helper()
	w := newWorld(1)
	nodes := []*machine{w.add(true, 0), w.add(true, 0), w.add(true, 0)}
	for n := range 100 {
		w.set(nodes[n%3], n, "block", 0)
	}
	w.live(time.Second)
	w.set(nodes[0], 1000, "temporary", time.Minute)
	w.live(time.Hour)
	w.live(25 * time.Hour)
	if stats := nodes[0].replica.Stats(); stats.InForce != 100 || stats.Tombstones != 0 {
		t.Fatalf("%+v", stats)
	}
	return w, nodes
}

func wantInForce(t *testing.T, w *world, want int) {
	t.Helper()
	for _, m := range w.running() {
		if got := m.replica.Stats().InForce; got != want {
			t.Errorf("%s has %d overrides, want %d", m.name, got, want)
		}
	}
}

func wantShown(t *testing.T, w *world, want string) {
	t.Helper()
	for _, m := range w.running() {
		if got := strings.TrimSpace(m.shows()); got != want {
			t.Errorf("%s has %q, want %q", m.name, got, want)
		}
	}
}

// replaceAll replaces the running nodes one by one, with nodes on new disks.
func (w *world) replaceAll() {
	for _, old := range w.running() {
		w.add(true, old.network)
		w.exchange()
		w.stop(old)
	}
}

func TestADamagedDiskEndsNoOverride(t *testing.T) {
	t.Parallel()
	w, nodes := agedCluster(t)
	w.stop(nodes[0])
	w.damage(nodes[0])
	w.start(nodes[0])
	if nodes[0].replica.Stats().InForce > 80 {
		t.Fatal("the damage has had no effect")
	}
	w.exchange()
	wantInForce(t, w, 100)
}

// If the write of a tombstone is damaged, the record that it replaced can be read again.
func TestADamagedDiskBringsNoOverrideBack(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	m := w.add(true, 0)
	w.set(m, 1, "block", 0)
	block := m.disk[recordKey(numbered(1))]
	w.remove(m, 1)
	w.stop(m)
	m.disk[recordKey(numbered(1))] = block
	w.start(m)
	wantShown(t, w, "")
}

func TestAStrangerEndsNoOverride(t *testing.T) {
	t.Parallel()
	w, _ := agedCluster(t)
	stranger := w.add(true, 1)
	w.set(stranger, 2000, "temporary", time.Minute)
	w.set(stranger, 2001, "its own", 0)
	w.live(time.Hour)
	w.live(25 * time.Hour)
	stranger.network = 0
	w.exchange()
	wantInForce(t, w, 101)
}

func TestAClockThatWasAheadEndsNoLaterOverride(t *testing.T) {
	t.Parallel()
	w, nodes := agedCluster(t)
	nodes[0].clockError = year
	w.set(nodes[0], 2000, "from the future", time.Minute)
	nodes[0].clockError = 0
	w.live(time.Hour)
	w.live(25 * time.Hour)

	newcomer := w.add(true, 0)
	w.set(newcomer, 2000, "before it has heard from anyone", 0)
	w.exchange()
	w.set(newcomer, 2001, "afterwards", 0)
	w.exchange()
	wantInForce(t, w, 102)
}

func TestOldVolumesBringNoOverrideBack(t *testing.T) {
	t.Parallel()
	w, nodes := agedCluster(t)
	w.stop(nodes[1])
	w.stop(nodes[2])
	w.remove(nodes[0], 5)
	w.live(25 * time.Hour)
	w.replaceAll()
	w.live(2 * year)
	w.replaceAll()

	// The two first meet only each other, and one of them gets a new override.
	for _, m := range nodes[1:] {
		m.network = 1
		w.start(m)
	}
	w.set(nodes[1], 2000, "set apart", 0)
	w.live(3 * day)
	nodes[1].network = 0
	nodes[2].network = 0
	w.exchange()

	wantInForce(t, w, 100)
	if _, found := nodes[2].replica.Get(numbered(5)); found {
		t.Error("the removed block is back")
	}
}

func TestALongSplitKeepsTheChangesOfBothSides(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	left, right := w.add(true, 0), w.add(false, 0)
	w.set(left, 1, "a", 0)
	w.set(left, 2, "b", 0)
	w.exchange()
	right.network = 1
	w.set(left, 3, "c", 0)
	w.set(right, 4, "d", 0)
	w.remove(left, 1)
	w.remove(right, 2)
	w.live(30 * day)
	right.network = 0
	w.exchange()
	wantShown(t, w, "3=c 4=d")
}

func TestAStoppedClusterKeepsEverything(t *testing.T) {
	t.Parallel()
	w, nodes := agedCluster(t)
	w.set(nodes[0], 2000, "for two months", 60*day)
	w.exchange()
	w.stop(nodes[2])
	w.remove(nodes[0], 5)
	w.exchange()
	w.stop(nodes[0])
	w.stop(nodes[1])
	w.pass(30 * day)
	for _, m := range slices.Backward(nodes) {
		w.start(m)
	}
	w.exchange()
	wantInForce(t, w, 100)
}

// The node that returns has refused the new override, because its own ended one has the higher version.
func TestAnEndedOverrideDisplacesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	away, member := w.add(true, 0), w.add(true, 0)
	away.clockError = year
	w.set(away, 1, "from the future", 0)
	w.exchange()
	w.stop(away)
	w.remove(member, 1)
	w.live(25 * time.Hour)
	newcomer := w.add(false, 0)
	w.set(newcomer, 1, "new", 0)
	w.exchange()

	w.start(away)
	w.deliver(newcomer, away, 1<<20)
	w.stop(member)
	w.exchange()
	wantShown(t, w, "1=new")
}

func TestAProcessThatIsSetBackIssuesNoSerialNumberAgain(t *testing.T) {
	t.Parallel()
	for name, removedFirst := range map[string]bool{"in force": false, "ended": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(1)
			virtual, member := w.add(false, 0), w.add(false, 0)
			snapshot := New(virtual.replica.config)
			w.set(virtual, 1, "before", 0)
			w.exchange()
			if removedFirst {
				w.remove(member, 1)
			}

			virtual.replica = snapshot
			w.disconnect(virtual)
			w.exchange()
			w.set(virtual, 2, "afterwards", 0)
			w.remove(member, 1)
			w.exchange()
			wantShown(t, w, "2=afterwards")
		})
	}
}

func TestNodesAgreeOnTwoOverridesWithOneVersion(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	diskless := w.add(false, 0)
	w.add(true, 0)
	diskless.clockError = -100 * year
	w.set(diskless, 1, "first run", 0)
	w.exchange()
	w.crash(diskless)
	w.start(diskless)
	w.set(diskless, 1, "second run", 0)
	w.exchange()
	if diskless.replica.Stats().InForce != 1 {
		t.Error("both overrides are lost")
	}
	wantShown(t, w, strings.TrimSpace(diskless.shows()))
}

func TestAnOverrideFrom1970OutlastsTheCorrection(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	m := w.add(true, 0)
	m.clockError = time.Unix(0, 0).Sub(epoch)
	w.set(m, 1, "block", 30*day)
	m.clockError = 0
	for _, want := range []string{"1=block", "1=block", ""} {
		w.stop(m)
		w.start(m)
		wantShown(t, w, want)
		w.live(20 * day)
	}
}

func TestAPeerCorrectsAnEstimate(t *testing.T) {
	t.Parallel()
	for _, clockError := range []time.Duration{year, time.Hour, -time.Hour, -year} {
		w := newWorld(1)
		restarted, member := w.add(true, 0), w.add(true, 0)
		w.set(member, 1, "block", 10*time.Hour)
		w.exchange()
		w.stop(restarted)
		w.pass(2 * time.Hour)
		restarted.clockError = clockError
		w.start(restarted)
		w.deliver(restarted, member, 1<<20)
		w.exchange()
		for _, m := range w.running() {
			if o, _ := m.replica.Get(numbered(1)); o.Expires-m.mono != 8*time.Hour {
				t.Errorf("with a clock that is off by %v, %s has %v left", clockError, m.name, o.Expires-m.mono)
			}
		}
	}
}

func TestANodeThatRunsByDayDeletesDormantRecords(t *testing.T) {
	t.Parallel()
	for name, halt := range map[string]func(*world, *machine){"stop": (*world).stop, "crash": (*world).crash} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(1)
			m := w.add(true, 0)
			w.set(m, 1, "a note about a customer", 10*time.Hour)
			for days, wantStored := range []bool{true, true, true, false} {
				w.live(9 * time.Hour)
				if stored := m.disk[recordKey(numbered(1))] != nil; stored != wantStored {
					t.Errorf("on day %d, stored is %t", days, stored)
				}
				halt(w, m)
				w.pass(15 * time.Hour)
				w.start(m)
			}
			w.live(time.Hour)
			if m.disk[dormantKey] != nil {
				t.Error("the waiting time is still stored")
			}
		})
	}
}

// oldRecord returns an override as release 0.6 stored it.
func oldRecord(subject int) (key string, value []byte) {
	u := update{subject: numbered(subject), version: version{uint64(epoch.UnixMilli()), "old"}, value: []byte("old")}
	return recordKey(u.subject), appendEntry(beginStored(epoch), &u)
}

func TestDirectoriesOfEarlierReleases(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	floor := uint64(epoch.Add(year).UnixMilli())
	upgraded, away, other := w.add(true, 0), w.add(true, 0), w.add(true, 0)
	for m, subjects := range map[*machine][]int{upgraded: {1}, away: {1, 2}, other: {3}} {
		w.crash(m)
		m.disk[floorKey] = binary.BigEndian.AppendUint64(nil, floor)
		for _, subject := range subjects {
			key, value := oldRecord(subject)
			m.disk[key] = value
		}
	}

	w.start(upgraded)
	w.start(other)
	w.remove(upgraded, 1)
	w.set(upgraded, 4, "new", 0)
	w.live(25 * time.Hour)
	w.start(away)
	w.exchange()

	wantShown(t, w, "2=old 3=old 4=new")
	if o, _ := upgraded.replica.Get(numbered(4)); o.Counter <= floor {
		t.Error("the new override would lose against a removed one that a stopped node still has")
	}
}

// A node may have stored an override that it got through release 0.6, which dropped the serial number.
func TestASerialNumberIsRecoveredFromAPeer(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	origin, away := w.add(true, 0), w.add(true, 0)
	w.set(origin, 1, "block", 0)
	u, _ := origin.replica.records[numbered(1)].toUpdate(numbered(1), 0)
	testkit.Must(t, away.replica.Merge(0, appendEntry([]byte{format}, &u)))
	w.exchange()
	w.stop(away)
	w.remove(origin, 1)
	w.live(25 * time.Hour)
	w.start(away)
	w.exchange()
	wantShown(t, w, "")
}

func TestWhatHasEndedTakesOneRangeForEachProcess(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	a, b := w.add(true, 0), w.add(true, 0)
	const days = 50
	for range days {
		for n := range 40 {
			w.set(a, n, "x", time.Duration(n%2)*time.Hour)
		}
		w.live(2 * time.Hour)
		for n := range 40 {
			w.remove(b, n)
		}
		w.live(day)
		w.stop(a)
		w.start(a)
	}
	w.live(day)
	for _, m := range w.running() {
		if stats := m.replica.Stats(); stats.EndedRanges != days || len(m.disk) != days {
			t.Errorf("%s has %+v, and %d keys on its disk", m.name, stats, len(m.disk))
		}
	}
}

func TestEndedRangesAreBounded(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	a, away := w.add(true, 0), w.add(true, 0)
	all := []byte{format}
	for n := range uint64(MaxEndedRanges) {
		all = appendRange(all, &serialRange{process: n + 1, first: 1, last: 1, counter: n + 1})
	}
	w.set(a, 1, "set long before it is removed", 0)
	testkit.Must(t, a.replica.Merge(0, all))
	w.exchange()
	w.stop(away)
	w.remove(a, 1)
	w.live(25 * time.Hour)

	head := a.replica.Head()
	testkit.Must(t, a.replica.Merge(a.mono, all))
	if a.replica.Head() != head {
		t.Error("the node takes back what it has forgotten")
	}
	if n := a.replica.Stats().EndedRanges; n > MaxEndedRanges || len(a.disk) != n {
		t.Errorf("%d ranges, and %d keys on the disk", n, len(a.disk))
	}
	w.start(away)
	w.exchange()
	wantShown(t, w, "")
}

func TestTheNewestTombstonesAreKept(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	m := w.add(false, 0)
	for n := range MaxTombstones + 1 {
		w.set(m, n, "x", 0)
		w.remove(m, n)
		m.mono += time.Millisecond
	}
	m.replica.Sweep(m.mono)
	if m.replica.records[numbered(MaxTombstones)] == nil || m.replica.records[numbered(0)] != nil {
		t.Error("it is not the newest that are kept")
	}
}

func TestAnOldTombstoneIsNotTakenIn(t *testing.T) {
	t.Parallel()
	r := New(Config{Node: "a"})
	u := update{subject: numbered(4), version: version{1, "b"}, ended: true, age: TombstoneLife}
	testkit.Must(t, r.Merge(0, appendUpdate([]byte{format}, &u)))
	if r.Stats().Tombstones != 0 {
		t.Error("two nodes could pass it back and forth for ever")
	}
}
