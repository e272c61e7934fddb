package dashboard

import (
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/node"
)

// Reloads describes a node's attempts to reload its configuration.
type Reloads struct {
	Applied uint64 `json:"applied,omitempty"`
	Refused uint64 `json:"refused,omitempty"`
	// Fault says why the last attempt was refused, without secrets. It is empty if it was applied.
	Fault string `json:"fault,omitempty"`
}

// health is what a node tells the others about itself.
type health struct {
	Zone string `json:"zone,omitempty"`
	// Listeners are those of Options.
	Listeners []string `json:"listeners,omitempty"`
	// Started is on the node's timeline.
	Started         time.Duration `json:"started"`
	Keys            int           `json:"keys"`
	ChecksPerSecond float64       `json:"checks_per_second"`
	HandoffsIn      uint64        `json:"handoffs_in"`
	HandoffsOut     uint64        `json:"handoffs_out"`
	PendingIn       int           `json:"pending_in,omitempty"`
	PendingOut      int           `json:"pending_out,omitempty"`
	Reloads         Reloads       `json:"reloads"`
	// TakenOver has the shares of all keys that the node decides in place of other members.
	TakenOver map[string]float64 `json:"taken_over,omitempty"`
	// Faults are what is wrong with the node, each with a detail that may be empty.
	Faults map[fault]string `json:"faults,omitempty"`
}

// fault is one thing that can be wrong with a node. Its values travel between nodes.
type fault string

const (
	faultNoMajority fault = "no-majority"
	faultDisk       fault = "disk"
	faultFull       fault = "full"
	faultNotJoined  fault = "not-joined"
	faultOnShare    fault = "on-share"
	faultSlowOwners fault = "slow-owners"
	faultAlmostFull fault = "almost-full"
	faultPolicies   fault = "policies"
	faultReload     fault = "reload"
	faultClock      fault = "clock"
)

func healthOf(n *murmurate.Node, reloads Reloads) health {
	s := n.Status()
	r := n.Readiness()
	h := health{
		Keys: n.Keys(), Reloads: reloads, Faults: make(map[fault]string), TakenOver: (*node.Node)(n).TakenOver(),
		HandoffsIn: s.HandoffsIn, HandoffsOut: s.HandoffsOut, PendingIn: s.PendingIn, PendingOut: s.PendingOut,
	}
	fullest := max(s.OwnedKeys, s.ReplicaKeys, s.ShareKeys)
	full := fullest >= s.MaxKeys-s.MaxKeys/100 // a table that forgets stays just below its bound
	for f, present := range map[fault]bool{
		faultNoMajority: !s.Majority,
		faultDisk:       s.DiskFailing,
		faultFull:       full,
		faultAlmostFull: !full && fullest > s.MaxKeys/10*9,
		faultNotJoined:  r.Alone,
		faultOnShare:    s.OnShare && s.Majority,
		faultPolicies:   s.ConfigMismatches > 0,
	} {
		if present {
			h.Faults[f] = ""
		}
	}
	if reloads.Fault != "" {
		h.Faults[faultReload] = reloads.Fault
	}
	for _, c := range r.Conditions {
		switch {
		case c.OK:
		case c.Name == "data_dir":
			h.Faults[faultDisk] = c.Detail
		case c.Name == "deadline":
			h.Faults[faultSlowOwners] = c.Detail
		case c.Name == "clock":
			h.Faults[faultClock] = c.Detail
		}
	}
	return h
}
