package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	goclient "github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/policy"
)

const (
	soakKeys     = 5000
	pipelineSize = 16
	// soakInFlight bounds the calls that one entrance has in flight for each node, as a pool of connections does.
	soakInFlight = 1000
	// envoyInFlight replaces that for Envoy, which by default has at most 1,024 requests open for all three nodes.
	envoyInFlight = 1024 / 3
)

// entrance is one of the ways to ask the cluster, with a load balancer in front.
type entrance struct {
	name string
	// A round of the load has callsPerRound calls here, each with checksPerCall checks.
	callsPerRound, checksPerCall int
	// maxInFlight, if it is not 0, replaces soakInFlight.
	maxInFlight int
	// connect returns a node's address, and how to call it. A call need not use its connection.
	connect func(*harness.Node) (addr string, call func(*plainConn) bulkCounts)

	mu     sync.Mutex // also guards the pools
	pools  []*connPool
	turn   int
	counts bulkCounts
	unsent int // checks that found their pool in use
}

type connPool struct {
	node     *harness.Node
	addr     string
	call     func(*plainConn) bulkCounts
	idle     []*plainConn
	inFlight int
}

func (e *entrance) attach(n *harness.Node) {
	pool := &connPool{node: n}
	pool.addr, pool.call = e.connect(n)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.pools = append(e.pools, pool)
}

// detach sends no more calls to the node. It does not wait for those in flight.
func (e *entrance) detach(n *harness.Node) {
	e.mu.Lock()
	defer e.mu.Unlock()
	i := slices.IndexFunc(e.pools, func(pool *connPool) bool { return pool.node == n })
	for _, conn := range e.pools[i].idle {
		conn.close()
	}
	e.pools = slices.Delete(e.pools, i, i+1)
}

// reserve returns a call to the next node, or nil if that node has too many in flight.
func (e *entrance) reserve() (call func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.turn++
	pool := e.pools[e.turn%len(e.pools)]
	if pool.inFlight == cmp.Or(e.maxInFlight, soakInFlight)*e.callsPerRound {
		e.unsent += e.checksPerCall
		return nil
	}
	pool.inFlight++
	conn := &plainConn{addr: pool.addr}
	if last := len(pool.idle) - 1; last >= 0 {
		conn = pool.idle[last]
		pool.idle = pool.idle[:last]
	}
	return func() {
		counts := pool.call(conn)
		e.mu.Lock()
		defer e.mu.Unlock()
		e.counts.add(counts)
		pool.inFlight--
		pool.idle = append(pool.idle, conn)
		if !slices.Contains(e.pools, pool) {
			conn.close()
		}
	}
}

// passes makes one call to the node on a new connection. It is true for a node of another entrance.
func (e *entrance) passes(n *harness.Node) bool {
	i := slices.IndexFunc(e.pools, func(pool *connPool) bool { return pool.node == n })
	if i < 0 {
		return true
	}
	conn := &plainConn{addr: e.pools[i].addr}
	defer conn.close()
	counts := e.pools[i].call(conn)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.counts.add(counts)
	return counts.failed() == 0
}

func (e *entrance) sofar() (counts bulkCounts, unsent int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.counts, e.unsent
}

func soakKey() string { return fmt.Sprint("key-", rand.IntN(soakKeys)) }

func middlewareEntrance() *entrance {
	connect := func(n *harness.Node) (string, func(*plainConn) bulkCounts) { return n.HTTP, browse }
	return &entrance{name: "middleware", callsPerRound: 1, checksPerCall: 1, connect: connect}
}

// clientEntrance checks a quota. The client chooses the node itself.
func clientEntrance(limits *goclient.Client) *entrance {
	call := func(*plainConn) bulkCounts { return checkByClient(limits, "by-client", soakKey()) }
	connect := func(*harness.Node) (string, func(*plainConn) bulkCounts) { return "", call }
	return &entrance{name: "Go client", callsPerRound: 4, checksPerCall: 1, connect: connect}
}

func checkByClient(limits *goclient.Client, policyName, key string) bulkCounts {
	decision, err := limits.Check(context.Background(), policy.Request{Policy: policyName, Key: key})
	switch {
	case decision.Allowed:
		return bulkCounts{admitted: 1}
	case err == nil:
		return bulkCounts{denied: 1}
	case errors.Is(err, goclient.ErrUncertain):
		return bulkCounts{lost: 1, inDoubt: 1}
	default:
		return countRefusal(err.Error())
	}
}

func countRefusal(message string) bulkCounts {
	if strings.Contains(message, "may have been") {
		return bulkCounts{refused: 1, inDoubt: 1}
	}
	return bulkCounts{refused: 1}
}

func redisEntrance() *entrance {
	connect := func(n *harness.Node) (string, func(*plainConn) bulkCounts) { return n.Address("redis"), incrementMany }
	return &entrance{name: "Redis", callsPerRound: 1, checksPerCall: pipelineSize, connect: connect}
}

// incrementMany sends one pipeline of INCR commands.
func incrementMany(c *plainConn) (counts bulkCounts) {
	if c.open() != nil {
		return bulkCounts{lost: pipelineSize}
	}
	c.request = c.request[:0]
	for range pipelineSize {
		key := soakKey()
		c.request = fmt.Appendf(c.request, "*2\r\n$4\r\nINCR\r\n$%d\r\n%s\r\n", len(key), key)
	}
	c.conn.SetDeadline(time.Now().Add(harness.Patience))
	c.conn.Write(c.request) // if this fails, so does the read
	for left := pipelineSize; left > 0; left-- {
		reply, err := c.reader.ReadSlice('\n')
		switch {
		case err != nil:
			c.close()
			counts.add(bulkCounts{lost: left, inDoubt: left})
			return counts
		case reply[0] == ':':
			counts.admitted++
		default:
			counts.add(countRefusal(string(reply)))
		}
	}
	return counts
}

// envoyEntrance has one gRPC connection to each node, and gives a call a second.
func envoyEntrance() *entrance {
	connect := func(n *harness.Node) (string, func(*plainConn) bulkCounts) {
		service := n.EnvoyClient()
		return "", func(*plainConn) bulkCounts {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			got, err := service.ShouldRateLimit(ctx, &rls.RateLimitRequest{Domain: "edge", Descriptors: []*common.RateLimitDescriptor{
				{Entries: []*common.RateLimitDescriptor_Entry{{Key: "user", Value: soakKey()}}},
			}})
			switch {
			case status.Code(err) == codes.DeadlineExceeded:
				return bulkCounts{lost: 1}
			case err != nil:
				return bulkCounts{refused: 1}
			case got.GetOverallCode() == rls.RateLimitResponse_OK:
				return bulkCounts{admitted: 1}
			case len(got.GetStatuses()) == 0 || got.GetStatuses()[0].GetDurationUntilReset().AsDuration() <= time.Second:
				// An overloaded node answers so, because Envoy would admit the request after an error.
				return bulkCounts{refused: 1}
			default:
				return bulkCounts{denied: 1}
			}
		}
	}
	return &entrance{name: "Envoy", maxInFlight: envoyInFlight, callsPerRound: 1, checksPerCall: 1, connect: connect}
}
