package transport

import (
	"errors"
	"fmt"
)

// Errors of [Client.Do] and [Client.Post], for use with errors.Is. If the peer replies with a
// refusal, the error is a [*RefusedError] instead.
var (
	// ErrDown means that there is no live session. Nothing was sent.
	ErrDown = errors.New("transport: no live session with the peer")
	// ErrQueueFull means that too many calls or messages are waiting for this peer. Nothing was
	// sent.
	ErrQueueFull = errors.New("transport: the queue to the peer is full")
	// ErrDeadline means that no reply arrived in time. The call may have been charged, unless it
	// was still queued; the error then also matches ErrNotSent.
	ErrDeadline = errors.New("transport: no answer from the peer within the deadline")
	// ErrBroken means that the connection ended after the call may have been sent. It may have
	// been charged.
	ErrBroken = errors.New("transport: the connection to the peer broke before it answered")
	// ErrNotSent means that a call or message was abandoned before all of it was sent, so the
	// peer does not process it. The error also wraps the reason.
	ErrNotSent = errors.New("transport: not sent")

	errExpiredUnsent = notSent(ErrDeadline)
)

// notSent returns an error that wraps both ErrNotSent and reason.
func notSent(reason error) error { return fmt.Errorf("%w: %w", ErrNotSent, reason) }

// NotReceived reports whether an error of [Client.Post] proves that the peer did not process the
// message. After any other error, it may have.
func NotReceived(err error) bool {
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return refused.Code != CodeInDoubt
	}
	return errors.Is(err, ErrNotSent) || errors.Is(err, ErrDown) || errors.Is(err, ErrQueueFull)
}

// Code is the status of a server's reply. The values are part of the protocol: new codes are
// only appended.
type Code uint8

const (
	// CodeOK means that the call was decided. The results follow.
	CodeOK Code = iota
	// CodeNotOwner means that another node owns the key.
	CodeNotOwner
	// CodeFull means that there is no room for a new counter.
	CodeFull
	// CodeLate means that the deadline passed before the call was handled.
	CodeLate
	// CodeInvalid means that the server cannot decode or does not accept the call.
	CodeInvalid
	// CodeOverloaded means that the server is shedding load.
	CodeOverloaded
	// CodeClosing means that the server is shutting down.
	CodeClosing
	// CodeNotKept means that a durable counter could not be written to disk. The call may have
	// been charged. No other code except CodeOK and CodeInDoubt charges.
	CodeNotKept
	// CodeElsewhere means that another node holds the key's counters. RefusedError.Holder is
	// that node's ID, if it is known.
	CodeElsewhere
	// CodeInDoubt means that a call with a durable limit has failed, but may have been applied.
	CodeInDoubt
)

var codeNames = [...]string{
	CodeOK:         "ok",
	CodeNotOwner:   "not_owner",
	CodeFull:       "full",
	CodeLate:       "late",
	CodeInvalid:    "invalid",
	CodeOverloaded: "overloaded",
	CodeClosing:    "closing",
	CodeNotKept:    "not_kept",
	CodeElsewhere:  "elsewhere",
	CodeInDoubt:    "in_doubt",
}

// Codes returns all codes in numerical order.
func Codes() []Code {
	return []Code{CodeOK, CodeNotOwner, CodeFull, CodeLate, CodeInvalid, CodeOverloaded, CodeClosing, CodeNotKept, CodeElsewhere, CodeInDoubt}
}

// String returns the name used in logs and metrics, such as "not_owner".
func (c Code) String() string {
	if int(c) < len(codeNames) {
		return codeNames[c]
	}
	return fmt.Sprintf("code(%d)", uint8(c))
}

// RefusedError is a reply with a code other than CodeOK. The peer was reached, and charged
// nothing unless the code is CodeNotKept or CodeInDoubt.
type RefusedError struct {
	// Code is the status of the reply, never CodeOK. A newer peer may send a code that this
	// version does not know.
	Code Code
	// Holder is the ID of the member to ask instead, if Code is CodeElsewhere. It is empty if
	// the peer does not know that member yet.
	Holder string
}

// Error names the code, and the holder if there is one.
func (e *RefusedError) Error() string {
	text := "transport: the peer refused: " + e.Code.String()
	if e.Holder != "" {
		text += fmt.Sprintf(", at %q", e.Holder)
	}
	return text
}
