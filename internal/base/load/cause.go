package load

// Cause is why a key's owner has not decided a check. The zero value means that it has.
type Cause uint8

// The causes. Users see their names, so those must not change.
const (
	// Overloaded means that the node that received the check is short of CPU, or that its queue is too long.
	Overloaded Cause = iota + 1
	// OwnerSlow means that the owner is live, but has not answered in time.
	OwnerSlow
	// OwnerUnreachable means that the owner has failed, or is cut off from this node or from the majority.
	OwnerUnreachable
	// NotStored means that the owner could not store the count on its disk or standby.
	NotStored
	// OwnerFull means that the owner has no room for another key.
	OwnerFull
)

var causeNames = [...]string{
	Overloaded:       "overloaded",
	OwnerSlow:        "owner_slow",
	OwnerUnreachable: "owner_unreachable",
	NotStored:        "not_stored",
	OwnerFull:        "owner_full",
}

// String returns the name that answers, logs and metrics use. It is empty for the zero value.
func (c Cause) String() string {
	if int(c) >= len(causeNames) {
		return ""
	}
	return causeNames[c]
}
