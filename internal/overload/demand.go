package overload

const (
	// maxSmallGroup is the most checks that still count as single ones. Clients combine the checks of
	// concurrent requests, and those must not wait behind bulk work.
	maxSmallGroup = 8
	// checksPerRequest is how many checks of a batch take about as long as a request of their own.
	checksPerRequest = 8
)

// Demand describes checks that start together.
type Demand struct {
	// Checks is the number of checks.
	Checks int
	// Flow identifies their policies. Waiting flows are served in rotation.
	Flow uint64

	calls  int    // those that wait for another node or a disk
	stored bool   // one of them waits for a disk or a standby
	nodes  uint64 // a bit for each node that they wait for
}

// AddCall adds a call that waits for its owner. Any number that is stable for a while identifies a node.
func (d *Demand) AddCall(owner int) {
	d.calls++
	d.nodes |= nodeBit(owner)
}

// AddStoredCall adds a call that waits until its owner and standby have stored it.
func (d *Demand) AddStoredCall(owner, standby int) {
	d.AddCall(owner)
	d.nodes |= nodeBit(standby)
	d.stored = true
}

func nodeBit(node int) uint64 { return 1 << (node & 63) }

func (d *Demand) isBulk() bool { return d.Checks > maxSmallGroup }

// requests estimates the processor time to read and answer d, in requests with one check.
func (d *Demand) requests() int { return 1 + d.Checks/checksPerRequest }

// work is like requests, but includes the calls.
func (d *Demand) work() int {
	if d.stored {
		return d.requests() + d.calls
	}
	return d.requests() + d.calls/checksPerRequest
}
