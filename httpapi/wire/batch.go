package wire

import (
	"errors"

	"github.com/murmurate/murmurate/policy"
)

const (
	// MediaType is the content type of batches and answers.
	MediaType = "application/vnd.murmurate.client.v1"
	// KnownHeader lists the versions of the outlines that the client has, separated by commas.
	KnownHeader = "X-Murmurate-Outlines"
	// TimeoutHeader says for how many milliseconds the caller waits for the response.
	TimeoutHeader = "X-Murmurate-Timeout-Ms"
	// MaxCalls bounds the calls of one batch.
	MaxCalls = 256
	// MaxCallBytes bounds an encoded call, so that it fits in the body of a request.
	MaxCallBytes = 1<<20 - 16
)

var (
	// ErrMalformed means that a message cannot be decoded.
	ErrMalformed = errors.New("malformed message")
	// ErrUncertain means that a node may have executed a call whose reply did not arrive.
	ErrUncertain = errors.New("the call may have been executed")
	// ErrTooLarge is the error of a call that is too large to send.
	ErrTooLarge = &policy.InputError{Field: "request", Detail: "is too large to send to a node: the parts that policies read must fit in 1 MiB"}
)

func (c *coder) messages(messages *[][]byte) {
	for i := range list(c, messages, MaxCalls) {
		c.bytes(&(*messages)[i])
	}
}

// EncodeBatch joins encoded calls.
func EncodeBatch(calls [][]byte) []byte {
	size := 2
	for _, call := range calls {
		size += len(call) + 3
	}
	c := coder{out: make([]byte, 0, size)}
	c.messages(&calls)
	return c.out
}

// DecodeBatch splits a batch into encoded calls, which alias data.
func DecodeBatch(data []byte) (calls [][]byte, err error) {
	c := reader(data)
	c.messages(&calls)
	if !c.in.Done() {
		return nil, ErrMalformed
	}
	return calls, nil
}

// Answer is the response to a batch, and to a request for the policies.
type Answer struct {
	// Version identifies the outline of the node's policies.
	Version string
	// Outline is that outline. It is empty if the client has it.
	Outline []byte
	// Replies are the encoded replies, in the order of the calls.
	Replies [][]byte
}

func (a *Answer) code(c *coder) {
	c.texts(&a.Version)
	c.bytes(&a.Outline)
	c.messages(&a.Replies)
}

// Append appends the encoded answer to b.
func (a *Answer) Append(b []byte) []byte {
	c := coder{out: b}
	a.code(&c)
	return c.out
}

// Decode reads an answer, which then aliases data.
func (a *Answer) Decode(data []byte) error {
	c := reader(data)
	a.code(c)
	return c.err()
}

func (c *coder) err() error {
	if c.in.Bad {
		return ErrMalformed
	}
	return nil
}
