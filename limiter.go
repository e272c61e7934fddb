package murmurate

import (
	"fmt"
	"sync/atomic"

	"github.com/murmurate/murmurate/httpapi"
)

// Limiter limits anything that has a key, such as the text messages to a phone number.
// [NewLimiter] and [Node.Limiter] return one. It has these methods:
//
//   - [httpapi.Limiter.Allow] and AllowN charge a key if its limit has room.
//   - [httpapi.Limiter.Wait] and WaitN block until it has room.
//   - [httpapi.Limiter.Peek] tells what Allow would answer.
//   - [httpapi.Limiter.Reset] gives a key its whole limit again.
//   - [httpapi.Limiter.Deny] answers an HTTP request with a denial.
type Limiter = httpapi.Limiter

// NewLimiter returns a limiter that admits each key at a rate such as "3/h", and never more than the
// count in any interval of that length:
//
//	sms := murmurate.NewLimiter("sms", "3/h")
//	d, err := sms.Allow(ctx, phone)
//
// It counts in this process only. To share the limit among instances, use [Node.Limiter].
//
// Limiters with the same name and period share their counters. With an empty name, each call has new
// counters, so tests that create their own limiters do not affect each other.
//
// [httpapi.NewLimiter] describes the arguments. NewLimiter panics if one of them is invalid.
func NewLimiter(name, rate string, opts ...httpapi.Option) *Limiter {
	if name == "" {
		name = fmt.Sprint("limiter\n", unnamedLimiters.Add(1))
	}
	return processNode().Limiter(name, rate, opts...)
}

// unnamedLimiters counts the limiters for which NewLimiter has made up a name.
var unnamedLimiters atomic.Uint64

// Limiter is like [NewLimiter], but counts across the node's cluster. The name must not be empty.
func (n *Node) Limiter(name, rate string, opts ...httpapi.Option) *Limiter {
	return httpapi.NewLimiter(n, name, rate, opts...)
}
