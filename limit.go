package murmurate

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/limiter"
)

// Limit returns middleware that admits each client address at a rate such as "5/min", and never
// more than the count in any interval of that length:
//
//	http.Handle("POST /login", murmurate.Limit("5/min")(login))
//
// It counts in this process only. To share the limit among instances, use [Node.Limit].
// [httpapi.Limit] describes the rate and the options. Limit panics if one of them is invalid.
//
// Each call has new counters unless it uses [httpapi.WithName], so tests that build their own
// routers do not affect each other. The first call starts a node without listeners, which runs until
// the process ends. In a testing/synctest bubble, use a node of your own.
func Limit(rate string, opts ...httpapi.Option) func(http.Handler) http.Handler {
	return processNode().Limit(rate, opts...)
}

// Limit is like the function [Limit], but counts across the node's cluster. It logs a warning if the
// node reaches no other member, unless Options.Alone is set.
// [httpapi.Limit] says how instances find the same counter.
func (n *Node) Limit(rate string, opts ...httpapi.Option) func(http.Handler) http.Handler {
	return httpapi.Limit(n, rate, opts...)
}

// ResetLocalCounts clears the counters of the functions [Limit] and [NewLimiter]. Call it between tests
// that share a router or the name of a limit:
//
//	t.Cleanup(murmurate.ResetLocalCounts)
//
// It affects tests that run in parallel too, but not the nodes that you start.
func ResetLocalCounts() {
	_, err := processNode().Purge(context.Background(), limiter.OriginInline)
	if err != nil { // the node has no peer that could fail
		panic("murmurate: " + err.Error())
	}
}

// processNode returns the node of the functions Limit and NewLimiter.
var processNode = sync.OnceValue(func() *Node {
	n, err := Start(context.Background(), Options{Alone: true})
	if err != nil { // it opens no port and no file
		panic("murmurate: " + err.Error())
	}
	scope := n.LimitScope()
	scope.Private = true
	scope.WhyAlone = whyProcessIsAlone
	return n
})

// joinsCluster is set once this process has started a node that can have peers.
var joinsCluster atomic.Bool

// LimitScope returns what the one-line limits of this node have in common. It is for package httpapi.
func (n *Node) LimitScope() *routescope.Scope { return n.impl().LimitScope() }

// prepareLimits tells the limits of a new node where to log, and when to warn.
func (n *Node) prepareLimits(o *Options) {
	scope := n.LimitScope()
	scope.Logger = o.Logger
	scope.Alone = o.Alone
	scope.Shared = !o.Alone && len(o.Join) > 0
	if !o.Alone {
		scope.WhyAlone = n.whyAlone
		joinsCluster.Store(true)
	}
}

// whyProcessIsAlone returns a warning if the user seems to expect processNode to use a cluster.
func whyProcessIsAlone() string {
	const fact = "the functions Limit and NewLimiter count in this process only"
	switch {
	case os.Getenv("MURMURATE_CLUSTER_JOIN") != "":
		return fact + ", and ignore MURMURATE_CLUSTER_JOIN: to share a limit, call murmurate.Start with Join and Secret, and use node.Limit or node.Limiter"
	case os.Getenv("MURMURATE_SERVER") != "":
		return fact + ", and ignore MURMURATE_SERVER: to share a limit, pass the result of client.New to httpapi.Limit or httpapi.NewLimiter"
	case joinsCluster.Load():
		return fact + ", and not on the node that you started: to share a limit, use node.Limit or node.Limiter, or LimitOn in gin and Echo"
	}
	return ""
}

// whyAlone returns a warning if the node reaches no other member.
func (n *Node) whyAlone() string {
	others := 0
	for _, member := range n.Members() {
		present := member.Reachable || member.State == cluster.StateActive
		if present && member.ID != n.Name() {
			others++
		}
	}
	// A node that has just joined is still connecting. Status counts only lasting outages.
	if others > n.Status().UnreachableMembers {
		return ""
	}
	return "this instance counts alone until it reaches another: if others are running, check Options.Join, Options.Secret and the cluster's ports; the node's log has the reason"
}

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
