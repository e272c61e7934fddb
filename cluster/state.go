package cluster

import "fmt"

// State is a stage in a member's life cycle. Within one incarnation it only increases, so of two
// reports the one with the higher state is newer. The values are sent between nodes, so new ones
// may only be appended. The zero value is not a state.
type State uint8

const (
	// StateJoining means that the member gossips but owns no partitions yet.
	StateJoining State = 1 + iota
	// StateActive means that the member owns partitions, unless its role is client.
	StateActive
	// StateLeaving means that the member is alive but gives up its partitions.
	StateLeaving
	// StateLeft means that the member has shut down gracefully.
	StateLeft
	// StateEvicted means that the other members have removed it.
	StateEvicted
)

var stateNames = [...]string{
	StateJoining: "joining",
	StateActive:  "active",
	StateLeaving: "leaving",
	StateLeft:    "left",
	StateEvicted: "evicted",
}

// String returns the name used in JSON and in logs, such as "active".
func (s State) String() string {
	if s.Known() {
		return stateNames[s]
	}
	return fmt.Sprintf("state(%d)", uint8(s))
}

// Known reports whether s is one of the defined states.
func (s State) Known() bool { return s >= StateJoining && s <= StateEvicted }

// Gone reports whether a member in this state will not come back at the same
// incarnation.
func (s State) Gone() bool { return s >= StateLeft }

// States lists every state in order.
func States() []State {
	return []State{StateJoining, StateActive, StateLeaving, StateLeft, StateEvicted}
}
