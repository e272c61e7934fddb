package faults

import (
	"slices"
	"syscall"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// chaosFaults are the faults by name. A run goes through all of them in random
// order, again and again. Each begins in a cluster that has recovered from the
// last, so a quorum survives or returns on its disks, and no node is killed
// before it could reconcile. Crashes, stalls, stops and splits also affect some of the processes without a disk.
var chaosFaults = map[string]func(*chaos){
	"restart":        func(c *chaos) { c.crash(1, keepDisk|keepName) },
	"rename":         func(c *chaos) { c.crash(1, keepDisk) },
	"replace":        func(c *chaos) { c.crash(1, 0) },
	"kill-many":      func(c *chaos) { c.crash(2+c.rng.IntN(len(c.running)-1), keepDisk) },
	"hiccup":         func(c *chaos) { c.stall(c.between(50*time.Millisecond, 600*time.Millisecond)) },
	"stall":          func(c *chaos) { c.stall(c.between(time.Second, 8*time.Second)) },
	"throttle-one":   func(c *chaos) { c.throttle(1) },
	"throttle-all":   func(c *chaos) { c.throttle(len(c.running)) },
	"hash-one":       func(c *chaos) { c.hash(1) },
	"hash-all":       func(c *chaos) { c.hash(len(c.running)) },
	"flood-keys":     (*chaos).floodKeys,
	"flood-requests": (*chaos).floodRequests,
	"stop-many":      (*chaos).stopMany,
	"scale":          (*chaos).scale,
	"split-two":      func(c *chaos) { c.split(twoWayFactor, 2) },
	"split-three":    func(c *chaos) { c.split(sharesFactor, 3) },
	"split-shifting": func(c *chaos) { c.split(shiftingFactor, 2, 2+c.rng.IntN(2), 2) },

	"diskless-kill":  func(c *chaos) { c.replaceDiskless(syscall.SIGKILL) },
	"diskless-scale": func(c *chaos) { c.replaceDiskless(syscall.SIGTERM) },
	"diskless-stall": (*chaos).stallDiskless,
	"diskless-split": (*chaos).isolateDiskless,
}

// inject runs one fault and waits until the cluster has recovered.
func (c *chaos) inject(kind string) {
	c.fault = &chaosFault{kind: kind, began: time.Now(), factor: sharesFactor}
	c.record.faults = append(c.record.faults, c.fault)
	c.fault.clientShare = chaosLimit / len(c.all())
	c.note("fault %d: %s, with %d disks and %d nodes without", len(c.record.faults), kind, len(c.running), len(c.diskless))
	besideLostMember := len(c.lost) > 0
	chaosFaults[kind](c)
	c.fault.ended = time.Now()
	c.awaitRecovery(c.healthy)
	c.fault.healed = time.Now()
	c.note("healthy after %v", c.fault.healed.Sub(c.fault.ended).Round(time.Millisecond))

	// A lost member stays for one more fault, so that faults also meet a cluster with a member down.
	if besideLostMember {
		c.evictLost()
	}
	c.awaitRecovery(c.serves)
	c.note("serving after %v", time.Since(c.fault.ended).Round(time.Millisecond))
}

func (c *chaos) markOnset() { c.fault.onsets = append(c.fault.onsets, time.Now()) }

// What the successor of a killed process keeps.
const (
	keepDisk = 1 << iota
	keepName
)

// crash kills count processes together, and starts as many a little later.
func (c *chaos) crash(count, keep int) {
	victims := shuffled(c.rng, c.running)[:count]
	c.fault.killed = count
	c.markOnset()
	diskless := c.someDiskless()
	c.checkSteadyRoles(diskless)
	c.terminate(syscall.SIGKILL, slices.Concat(victims, diskless)...)
	c.fault.killedAll = len(c.all()) == 0
	time.Sleep(c.between(0, 4*time.Second))
	for _, p := range victims {
		var name, disk string
		if keep&keepName != 0 {
			name = p.Name
		}
		if keep&keepDisk != 0 {
			disk = p.disk
		} else {
			c.lost = append(c.lost, p.Name)
		}
		c.launch(name, disk)
	}
	c.launchDiskless(len(diskless))
}

func (c *chaos) stall(d time.Duration) {
	p := c.running[c.rng.IntN(len(c.running))]
	c.markOnset()
	c.suspend(d, append([]*chaosProcess{p}, c.someDiskless()...))
}

// suspend stops processes for d.
func (c *chaos) suspend(d time.Duration, victims []*chaosProcess) {
	for _, p := range victims {
		c.note("stall %s for %v", p.id, d)
		c.mu.Lock()
		p.stalled = true
		c.mu.Unlock()
		p.Signal(harness.SigStop)
	}
	time.Sleep(d)
	for _, p := range victims {
		p.Signal(harness.SigCont)
		c.mu.Lock()
		p.stalled = false
		p.resumed = time.Now()
		c.mu.Unlock()
	}
}

// throttle slows count processes down for a while. All stay alive, so limits stay exact.
func (c *chaos) throttle(count int) {
	c.fault.factor = exactFactor
	c.fault.slow = true
	var nodes []*harness.Node
	d := c.between(3*time.Second, 10*time.Second)
	for _, p := range shuffled(c.rng, c.running)[:count] {
		c.note("throttle %s for %v", p.id, d)
		nodes = append(nodes, p.Node)
	}
	stop := throttleWithSeed(c.t, c.rng.Uint64(), nodes...)
	time.Sleep(d)
	stop()
}

// stopMany sends SIGTERM to at least two processes at once, and leaves at least one.
// It then starts as many new ones.
func (c *chaos) stopMany() {
	c.fault.factor = exactFactor
	count := 2 + c.rng.IntN(len(c.running)-2)
	diskless := c.someDiskless()
	c.checkSteadyRoles(diskless)
	c.terminate(syscall.SIGTERM, slices.Concat(shuffled(c.rng, c.running)[:count], diskless)...)
	time.Sleep(c.between(0, 4*time.Second))
	c.launchDiskless(len(diskless))
	for range count {
		c.launch("", "")
	}
}

// scale goes to another size, one node at a time.
func (c *chaos) scale() {
	c.fault.factor = exactFactor
	size := len(c.running)
	for size == len(c.running) {
		size = chaosMinNodes + c.rng.IntN(chaosMaxNodes-chaosMinNodes+1)
	}
	for len(c.running) < size {
		c.launch("", "")
	}
	for len(c.running) > size {
		c.scaleDown()
	}
}

// scaleDown stops a random process, but never the last application.
func (c *chaos) scaleDown() {
	candidates := slices.Clone(c.running)
	if len(c.embedded()) == 1 {
		candidates = slices.DeleteFunc(candidates, func(p *chaosProcess) bool { return p.embeds })
	}
	c.terminate(syscall.SIGTERM, candidates[c.rng.IntN(len(candidates))])
}

// split silently divides the nodes into each number of sides in turn, and then
// heals the network.
func (c *chaos) split(factor float64, shapes ...int) {
	c.fault.factor = factor
	c.fault.sides = shapes[len(shapes)-1]
	for _, count := range shapes {
		// The processes with a disk come first, so that each side gets one.
		nodes := slices.Concat(shuffled(c.rng, c.running), c.diskless)
		side := make([]int, len(nodes))
		sides := make([][]string, count)
		for i, p := range nodes {
			side[i] = i
			if i >= count {
				side[i] = c.rng.IntN(count)
			}
			sides[side[i]] = append(sides[side[i]], p.id)
		}
		var links []harness.Link
		for i, from := range nodes {
			for j, to := range nodes {
				if side[i] != side[j] {
					links = append(links, harness.Link{From: from.host, To: to.host})
				}
			}
		}
		d := c.between(time.Second, chaosMaxSplit/time.Duration(len(shapes)))
		c.note("split into %v for %v", sides, d)
		c.bridge.DropLinks(c.t, links...)
		c.markOnset()
		time.Sleep(d)
	}
	c.bridge.DropLinks(c.t)
}
