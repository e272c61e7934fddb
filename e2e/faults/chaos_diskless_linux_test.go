package faults

import (
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// chaosMaxDiskless is as large as the smallest number of disks, so that the votes of these nodes would matter.
const chaosMaxDiskless = chaosMinNodes

func (p *chaosProcess) isDiskless() bool { return p.disk == "" }

// all returns the running processes, with and without a disk.
func (c *chaos) all() []*chaosProcess { return slices.Concat(c.running, c.diskless) }

// serving returns the running processes that have a policy. An owner without a disk may not have a quota.
func (c *chaos) serving(policy string) []*chaosProcess {
	if policy == "durable" || policy == "shared" {
		return c.running
	}
	return c.all()
}

// launchDiskless starts applications that embed a node in the owner role, without a data directory.
func (c *chaos) launchDiskless(count int) {
	for range count {
		p := c.newProcess()
		p.embeds = true
		c.start(p, "", c.disklessConfig)

		c.mu.Lock()
		c.diskless = append(c.diskless, p)
		c.mu.Unlock()
	}
}

// someDiskless returns any number of the processes without a disk, from none to all.
func (c *chaos) someDiskless() []*chaosProcess {
	return shuffled(c.rng, c.diskless)[:c.rng.IntN(len(c.diskless)+1)]
}

// checkSteadyRoles requires that no fault has made one of the processes an owner again.
func (c *chaos) checkSteadyRoles(diskless []*chaosProcess) {
	for _, p := range diskless {
		if strings.Contains(p.Output(), harness.ResumeMessage) {
			c.record.violate("client became an owner", "%s: see the log of %s", stamp(time.Now()), p.id)
		}
	}
}

// beginDisklessFault records that the owners are left alone. So limits stay exact, and no check of theirs may fail.
func (c *chaos) beginDisklessFault() {
	c.fault.factor = exactFactor
	c.fault.disklessOnly = true
}

// replaceDiskless ends all processes without a disk at once, and starts two or three new ones.
func (c *chaos) replaceDiskless(sig syscall.Signal) {
	c.beginDisklessFault()
	c.checkSteadyRoles(c.diskless)
	c.terminate(sig, slices.Clone(c.diskless)...)
	time.Sleep(c.between(0, 4*time.Second))
	c.launchDiskless(chaosMaxDiskless - c.rng.IntN(2))
}

func (c *chaos) stallDiskless() {
	c.beginDisklessFault()
	c.suspend(c.between(time.Second, 8*time.Second), c.diskless)
}

// isolateDiskless silently cuts the processes without a disk off from those with one.
func (c *chaos) isolateDiskless() {
	c.beginDisklessFault()
	var links []harness.Link
	for _, client := range c.diskless {
		for _, owner := range c.running {
			links = append(links, harness.Link{From: client.host, To: owner.host}, harness.Link{From: owner.host, To: client.host})
		}
	}
	d := c.between(2*time.Second, chaosMaxSplit)
	c.note("isolate the nodes without a disk for %v", d)
	c.bridge.DropLinks(c.t, links...)
	c.markOnset()
	time.Sleep(d)
	c.bridge.DropLinks(c.t)
}
