package node

import "github.com/murmurate/murmurate/internal/activity"

// Health returns what the node tells dashboards about itself.
func (n *Node) Health(reloads activity.Reloads) activity.Health {
	s := n.Status()
	r := n.Readiness()
	h := activity.Health{
		Keys: n.Keys(), Reloads: reloads, Faults: make(map[activity.Fault]string), TakenOver: n.TakenOver(),
		HandoffsIn: s.HandoffsIn, HandoffsOut: s.HandoffsOut, PendingIn: s.PendingIn, PendingOut: s.PendingOut,
	}
	fullest := max(s.OwnedKeys, s.ReplicaKeys, s.ShareKeys)
	full := fullest >= s.MaxKeys-s.MaxKeys/100 // a table that forgets stays just below its bound
	almostFull := !full && fullest > s.MaxKeys/10*9
	hasFault := map[activity.Fault]bool{
		activity.FaultNoMajority: !s.Majority,
		activity.FaultDisk:       s.DiskFailing,
		activity.FaultFull:       full,
		activity.FaultAlmostFull: almostFull,
		activity.FaultNotJoined:  r.Alone,
		activity.FaultOnShare:    s.OnShare && s.Majority,
		activity.FaultPolicies:   s.ConfigMismatches > 0,
	}
	for f, present := range hasFault {
		if present {
			h.Faults[f] = ""
		}
	}
	if reloads.Fault != "" {
		h.Faults[activity.FaultReload] = reloads.Fault
	}
	for _, c := range r.Conditions {
		switch {
		case c.OK:
		case c.Name == "data_dir":
			h.Faults[activity.FaultDisk] = c.Detail
		case c.Name == "deadline":
			h.Faults[activity.FaultSlowOwners] = c.Detail
		case c.Name == "clock":
			h.Faults[activity.FaultClock] = c.Detail
		}
	}
	return h
}
