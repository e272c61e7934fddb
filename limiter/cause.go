package limiter

// Cause is why a key's owner has not decided a call. The zero value means that it has. A [Table] never
// sets a cause; nodes and clients do.
type Cause uint8

// The causes. The numbers are sent to peers and clients. Later releases may add more.
const (
	// CauseOverloaded means that the process that received the call is short of CPU, or that its queue is too long.
	CauseOverloaded Cause = iota + 1
	// CauseOwnerSlow means that the owner is running, but has not answered in time.
	CauseOwnerSlow
	// CauseOwnerUnreachable means that the owner has failed, or is cut off from this node or from the majority.
	CauseOwnerUnreachable
	// CauseNotStored means that the owner could not store the count on its disk or standby.
	CauseNotStored
	// CauseOwnerFull means that the owner has no room for another key.
	CauseOwnerFull
)

var causeNames = [...]string{
	0:                     "",
	CauseOverloaded:       "overloaded",
	CauseOwnerSlow:        "owner_slow",
	CauseOwnerUnreachable: "owner_unreachable",
	CauseNotStored:        "not_stored",
	CauseOwnerFull:        "owner_full",
}

// String returns the name that answers, logs and metrics use. It is empty for the zero value.
func (c Cause) String() string {
	if int(c) >= len(causeNames) {
		return "unknown"
	}
	return causeNames[c]
}
