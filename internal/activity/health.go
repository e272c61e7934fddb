package activity

import "time"

// Reloads describes a node's attempts to reload its configuration.
type Reloads struct {
	Applied uint64 `json:"applied,omitempty"`
	Refused uint64 `json:"refused,omitempty"`
	// Fault says why the last attempt was refused, without secrets. It is empty if it was applied.
	Fault string `json:"fault,omitempty"`
}

// Health is what a node tells the others about itself.
type Health struct {
	Zone string `json:"zone,omitempty"`
	// Listeners names the optional listeners that are on.
	Listeners []string `json:"listeners,omitempty"`
	// Started is on the node's time axis.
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
	Faults map[Fault]string `json:"faults,omitempty"`
}

// Fault is one thing that can be wrong with a node. Its values travel between nodes.
type Fault string

// The faults that a node reports of itself.
const (
	FaultNoMajority Fault = "no-majority"
	FaultDisk       Fault = "disk"
	FaultFull       Fault = "full"
	FaultNotJoined  Fault = "not-joined"
	FaultOnShare    Fault = "on-share"
	FaultSlowOwners Fault = "slow-owners"
	FaultAlmostFull Fault = "almost-full"
	FaultPolicies   Fault = "policies"
	FaultReload     Fault = "reload"
	FaultClock      Fault = "clock"
)
