package client

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
)

const (
	// crowd is how many concurrent callers count as a flood, provided that a node still answers.
	crowd = 1024
	// floodTimeouts is how many timeouts a flood lasts after its latest sign. It must end, because nodes
	// that have stopped answering are an outage, in which the failure mode applies.
	floodTimeouts = 5
	// minLimit is how many concurrent checks a client always sends, and minFlowLimit how many of each flow.
	// The second keeps a flood on one route from holding back a policy with little traffic, such as a login's.
	minLimit     = 128
	minFlowLimit = 32
	// answersPerStep is how many answers let it send one more.
	answersPerStep = 16
)

// flood tells a flood from an outage, and bounds the concurrent checks during one.
//
// In both, calls time out: a flooded process can take too long to send a call or to read its answer. But
// only an outage may admit requests without counting them. Many callers prove nothing, because they also
// gather when a node hangs. So a flood begins only with an answer from a node: either a refusal, or any
// answer while there are too many callers. It goes on without answers while this process is too busy to
// read one in time.
//
// A refusal costs a node time too, and at a few times its peak it would have none left to decide. So
// the client lowers its limit after a failure, and raises it after a success, as TCP does.
type flood struct {
	timeout time.Duration // of a call
	callers atomic.Int32  // those that wait for a reply
	begun   atomic.Bool   // changes only under mu; ongoing clears it when the flood is over

	mu        sync.Mutex
	signAt    time.Time
	limit     float64 // infinite until a check has failed
	reducedAt time.Time
	heldBack  bool           // a check has found no room since signAt
	inFlight  map[string]int // the checks between enter and leave, by flow
}

// ongoing reports whether there is a flood.
func (f *flood) ongoing() bool {
	if !f.begun.Load() {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ongoingLocked()
}

func (f *flood) ongoingLocked() bool {
	if time.Since(f.signAt) >= floodTimeouts*f.timeout {
		f.begun.Store(false)
		f.heldBack = false
	}
	return f.begun.Load()
}

// end records that the nodes are certainly down.
func (f *flood) end() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.signAt = time.Time{}
}

func (f *flood) noteSignLocked() {
	if !f.ongoingLocked() {
		f.limit = math.Inf(1)
	}
	f.begun.Store(true)
	f.signAt = time.Now()
	f.heldBack = false
}

// noteAnswer records that a node has answered a batch or a probe.
func (f *flood) noteAnswer() {
	crowded := f.callers.Load() >= crowd
	if !crowded && !f.ongoing() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	// The limit keeps a crowd from gathering, so the checks that it has held back stand for one.
	if crowded || f.heldBack {
		f.noteSignLocked()
	}
}

// noteRefusal records that a node was too busy for a check that was sent at the given time.
func (f *flood) noteRefusal(sent time.Time) {
	f.mu.Lock()
	f.noteSignLocked()
	f.mu.Unlock()
	f.halveLimit(sent)
}

// noteUnanswered records that a check has got no answer in a process with load l. If that is short of CPU,
// the flood goes on.
func (f *flood) noteUnanswered(l overload.Load) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if l.ShortOfCPU() && f.ongoingLocked() {
		f.signAt = time.Now()
	}
}

// halveLimit follows the failure of a check that was sent at the given time.
func (f *flood) halveLimit(sent time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if sent.Before(f.reducedAt) {
		return // it was sent under a higher limit
	}
	before := min(float64(f.callers.Load()), f.limit)
	f.limit = max(min(before/2, crowd), minLimit)
	f.reducedAt = time.Now()
}

func (f *flood) raiseLimit() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.limit += 1.0 / answersPerStep
}

// enter reports whether to send a check. If so, the caller must call leave afterwards. light says that
// the check's flow has few others in flight.
func (f *flood) enter(flow string) (ok, light bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	light = f.inFlight[flow] < minFlowLimit
	if !light && float64(f.callers.Load()) >= f.limit {
		f.heldBack = true
		return false, false
	}
	if f.inFlight == nil {
		f.inFlight = make(map[string]int)
	}
	f.inFlight[flow]++
	return true, light
}

func (f *flood) leave(flow string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.inFlight[flow]--
	if f.inFlight[flow] == 0 {
		delete(f.inFlight, flow)
	}
}
