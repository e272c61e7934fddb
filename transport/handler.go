package transport

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Handler decides the calls that reach a [Server]. Several connections call it concurrently.
type Handler interface {
	// Handle decides call and fills results, which holds one zero value per charge. It may
	// charge only if the verdict is CodeOK, CodeNotKept or CodeInDoubt. It runs in the connection's read
	// loop, so it must not block. call and everything it points to are valid only until Handle
	// returns; results, call.Counter and call.Program, which receive the outcome, are valid until
	// Handle or its verdict's Later returns.
	Handle(call *limiter.Call, results []limiter.Result) Verdict
}

// Verdict is a [Handler]'s response to a call. The zero value means CodeOK.
type Verdict struct {
	// Code is the status of the reply.
	Code Code
	// Holder is the ID of the member to ask instead, at most 255 bytes, if Code is
	// CodeElsewhere. It is empty if that member is not known yet.
	Holder string
	// Later, if it is not nil, defers the reply. Its result replaces this verdict.
	Later Later
}

// Later waits at most within for a deferred verdict, while the connection handles other calls.
// It may change the results that were passed to Handle. The Later field of its result is
// ignored. If 8,192 calls of the connection are already waiting, it is called with within set to
// 0.
type Later func(within time.Duration) Verdict

// ParcelHandler receives the messages that [Client.Post] sends. Several connections call it
// concurrently.
type ParcelHandler interface {
	// Receive handles a message from the peer with the ID from. It returns an answer of at most
	// [MaxParcelBytes], which must not be modified afterwards. The messages of one connection
	// arrive in the order in which they were posted. Receive runs in the connection's read loop,
	// so it must not block. message is valid only during the call.
	Receive(from string, message []byte) (answer []byte)
}

// Placement is a node's view of which node owns which keys. The ends of a connection compare
// digests and send their state when those differ, so that the views converge. Several
// connections call its methods concurrently.
type Placement interface {
	// Digest returns a hash of the placement: equal digests imply equal owners. It is called
	// once or twice per frame.
	Digest() uint64
	// State returns the encoded placement, at most [MaxStateBytes], for a peer whose digest
	// differs. The caller does not modify it.
	State() []byte
	// Merge applies a peer's state. It must be in effect when Merge returns; replies that the
	// peer sent after it are delivered only then. state is valid only during the call.
	Merge(state []byte) error
}
