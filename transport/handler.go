package transport

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Handler decides the calls that reach a [Server]. It is called by several
// connections at once.
type Handler interface {
	// Handle decides call and fills results, which holds one zero value for
	// each charge. Only CodeOK and CodeNotKept may charge. It is called inline
	// between reading and answering, so it must neither block nor wait. call and
	// everything it points to are valid only until it returns; results until it
	// or its verdict's Later does.
	Handle(call *limiter.Call, results []limiter.Result) Verdict
}

// Verdict is what a [Handler] says to a call. The zero value is CodeOK.
type Verdict struct {
	Code Code
	// Holder is the id of the member to ask instead, of at most 255 bytes, if
	// Code is CodeElsewhere. Empty: it is not known yet.
	Holder string
	// Later is nil, or gives the verdict that counts instead of this one.
	Later Later
}

// Later waits for a verdict that takes its time, at most that long, while other
// calls are handled. Its own Later is not asked. It may change the results that
// Handle was given. If there is no room to wait (8,192 calls of one connection),
// it is called with no time at all.
type Later func(within time.Duration) Verdict

// ParcelHandler takes in what [Client.Post] sends. It is called by several
// connections at once.
type ParcelHandler interface {
	// Receive takes in a parcel of the peer with the id from, and returns what
	// to answer, at most [MaxParcelBytes], which nobody may change afterwards.
	// Parcels of one connection come in the order in which they were posted. It
	// is called inline between reading and answering, so it must neither block
	// nor wait. parcel is valid only until it returns.
	Receive(from string, parcel []byte) (answer []byte)
}

// Placement is a node's idea of who owns what. Both ends of a connection
// compare digests and hand over the state when they differ, so that the
// ideas become equal. Its methods are called by several connections at once.
type Placement interface {
	// Digest identifies the placement: equal digests, equal owners. It is
	// read once or twice for each frame.
	Digest() uint64
	// State is the placement for a peer whose digest differs, at most
	// [MaxStateBytes]. The result is only read.
	State() []byte
	// Merge takes in the state of a peer. It is effective when it returns;
	// the answers that the peer sent after it are delivered only then. state
	// is valid only until it returns.
	Merge(state []byte) error
}
