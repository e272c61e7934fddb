package ownershipsim

import (
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// Form starts size hosts and waits until they are one cluster.
func (w *World) Form(size int, zones ...string) []*Host {
	for i := range size {
		zone := ""
		if len(zones) > 0 {
			zone = zones[i%len(zones)]
		}
		w.Start("", zone)
	}
	w.Await(time.Minute, w.Healed)
	return w.Running()
}

// Load makes calls of all classes through random nodes, from now on for d.
func (w *World) Load(d, every time.Duration) {
	start := w.now
	made := 0
	var next func()
	next = func() {
		if w.now >= start+d {
			return
		}
		current := int((w.now - start) * keysPerClass / d)
		if n := w.hosts[w.rand.IntN(len(w.hosts))].node; n != nil && n.ready && !n.stalled {
			partition := w.rand.IntN(w.Partitions)
			// Most calls are small, so that keys last. Some take all that there is.
			units := [...]int64{1, 1, 1, 1, 1, 2, 5, Limit}[w.rand.IntN(8)]
			for _, key := range [...]int{countedKey, durableKey, firstConservedKey + current, firstAvailableKey + current} {
				n.call(partition, key, units, w.now+w.Timing.Deadline)
			}
			// The few calls of the light users are spread evenly over the run.
			due := int((w.now - start) * keysPerClass * lightCalls * time.Duration(w.Partitions) / d)
			if made <= due {
				n.callLightly(made%w.Partitions, firstLightKey+current)
				made++
			}
		}
		w.after(w.upTo(2*every), nil, next)
	}
	next()
}

// callLightly makes a light user's next call, unless that user has made them all.
func (n *node) callLightly(partition, key int) {
	if w := n.w; w.asked[partition][key] < lightCalls {
		w.asked[partition][key]++
		n.call(partition, key, 1, w.now+w.Timing.Deadline)
	}
}

// Take asks for up to units of the i-th key of a class, in every partition and
// through each of the hosts.
func (w *World) Take(class ownership.Class, i int, units int64, via ...*Host) {
	for _, h := range via {
		for partition := 0; partition < w.Partitions && h.node != nil && !h.node.stalled; partition++ {
			h.node.call(partition, keyOf(class, i), units, w.now+w.Timing.Deadline)
		}
	}
}

// Admitted returns the least and the most that the i-th key of a class was granted
// in any partition.
func (w *World) Admitted(class ownership.Class, i int) (least, most int64) {
	key := keyOf(class, i)
	least = w.admitted[0][key]
	for _, c := range w.admitted {
		least = min(least, c[key])
		most = max(most, c[key])
	}
	return least, most
}

func keyOf(class ownership.Class, i int) int {
	switch class {
	case ownership.Durable:
		return durableKey
	case ownership.Conserved:
		return firstConservedKey + i
	default:
		return firstAvailableKey + i
	}
}
