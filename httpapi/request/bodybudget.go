package request

import (
	"errors"
	"io"
	"sync/atomic"
)

const (
	// SmallBody is how much of each body is read without a claim on the budget, so that long
	// bodies cannot crowd out ordinary ones.
	SmallBody = 64 << 10
	// bodyBudgetBytes bounds the memory of the bodies that a process reads for its policies at
	// one time.
	bodyBudgetBytes = 256 << 20
)

// ErrBodyBudget means that a body was left unread for lack of memory.
var ErrBodyBudget = errors.New("too many large bodies are being read at once; try again in 1 second")

// sharedBodyBudget is the budget of all middleware in the process.
var sharedBodyBudget = &bodyBudget{size: bodyBudgetBytes}

// bodyBudget bounds the memory that callers can occupy before any limit has admitted them.
type bodyBudget struct {
	size int64
	used atomic.Int64
}

// read reads from r until that fails or limit bytes have arrived. The error is that of r,
// including io.EOF, or ErrBodyBudget. The caller must pass data to release, even after an error.
//
// The buffer grows as data arrives, so a client cannot claim memory by only declaring a length.
func (b *bodyBudget) read(r io.Reader, limit int) (data []byte, err error) {
	for err == nil && len(data) < limit {
		if len(data) == cap(data) {
			size := max(2*cap(data), 512)
			if size >= limit-1 { // callers ask for one byte more than they expect, which is not worth a copy
				size = limit
			}
			if !b.claim(budgeted(size) - budgeted(cap(data))) {
				return data, ErrBodyBudget
			}
			data = append(make([]byte, 0, size), data...)
		}
		var n int
		n, err = r.Read(data[len(data):cap(data)])
		data = data[:len(data)+n]
	}
	return data, err
}

// claim takes n bytes from the budget, and reports whether it had them.
func (b *bodyBudget) claim(n int64) bool {
	if n > 0 && b.used.Add(n) > b.size {
		b.used.Add(-n)
		return false
	}
	return true
}

// release returns to the budget what read has claimed for data.
func (b *bodyBudget) release(data []byte) {
	if n := budgeted(cap(data)); n > 0 {
		b.used.Add(-n)
	}
}

// budgeted returns how much of a buffer of the given size counts against the budget.
func budgeted(size int) int64 { return int64(max(size-SmallBody, 0)) }
