package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	timerate "golang.org/x/time/rate"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
)

// The figures of Wait, as suffixes to the name of a row.
const (
	rateDelivered = ": % of the rate"
	smallestPart  = ": smallest part, % of an equal one"
	bunching      = ": bunching, ms"
)

// waitLength is how long the callers of one row wait for their turns.
const waitLength = time.Second

// pacer is one process that waits for a bucket.
type pacer func(context.Context) error

// waitRow is callers that make as many calls as a token bucket with a burst of 1 lets them.
type waitRow struct {
	name      string
	perSecond int
	// callers is the number of goroutines in each pacer.
	callers int
	start   func(l *lab, perSecond int) (pacers []pacer, stop func(), err error)
}

var (
	waitAtOneNode    = waitRow{"Wait, 5,000/s, one node", 5000, 32, waitingNodes(1)}
	waitAtSlowerRate = waitRow{"Wait, 1,000/s, one node", 1000, 8, waitingNodes(1)}
	waitAtThreeNodes = waitRow{"Wait, 5,000/s, three nodes", 5000, 32, waitingNodes(3)}
	waitAtAClient    = waitRow{"Wait, 5,000/s, Go client", 5000, 32, waitingClient}

	waitRows = []waitRow{
		{"x/time/rate, 5,000/s", 5000, 32, standardLimiter}, waitAtOneNode, waitAtAClient, waitAtThreeNodes,
		{"x/time/rate, 1,000/s", 1000, 8, standardLimiter}, waitAtSlowerRate,
	}
)

// waits runs each row once. Its nodes are in this process, and talk over loopback.
func (l *lab) waits() error {
	for _, row := range waitRows {
		if !l.only.MatchString(row.name) {
			continue
		}
		if err := l.measureWaits(row); err != nil {
			return fmt.Errorf("%s: %w", row.name, err)
		}
	}
	return l.remoteWaits()
}

func (l *lab) measureWaits(row waitRow) error {
	pacers, stop, err := row.start(l, row.perSecond)
	if err != nil {
		return err
	}
	defer stop()

	seen, err := l.keepCalling(pacers, row.callers, waitLength)
	if err != nil {
		return err
	}
	l.figures.add(row.name+rateDelivered, 100*seen.perSecond(0)/float64(row.perSecond))
	l.figures.add(row.name+bunching, bunchingOf(seen.times, time.Second/time.Duration(row.perSecond)).Seconds()*1000)
	if len(pacers) > 1 {
		l.figures.add(row.name+smallestPart, 100*float64(slices.Min(seen.byPacer)*len(pacers))/float64(len(seen.times)))
	}
	return nil
}

// pacedCalls is what a provider would see.
type pacedCalls struct {
	times   []time.Duration
	byPacer []int
	took    time.Duration
}

// perSecond returns the rate of the calls, without the first ones, which a full bucket admits at once.
func (c pacedCalls) perSecond(first int) float64 {
	return float64(len(c.times)-first) / c.took.Seconds()
}

// keepCalling has that many callers of each pacer wait again and again, for the given time.
func (l *lab) keepCalling(pacers []pacer, callers int, length time.Duration) (pacedCalls, error) {
	ctx, cancel := context.WithCancelCause(l.ctx)
	defer cancel(nil)
	time.AfterFunc(length, func() { cancel(context.DeadlineExceeded) })

	var mu sync.Mutex
	seen := pacedCalls{byPacer: make([]int, len(pacers))}
	began := time.Now()
	var running sync.WaitGroup
	for i, wait := range pacers {
		for range callers {
			running.Go(func() {
				for {
					if err := wait(ctx); err != nil {
						cancel(err)
						return
					}
					mu.Lock()
					seen.times = append(seen.times, time.Since(began))
					seen.byPacer[i]++
					mu.Unlock()
				}
			})
		}
	}
	running.Wait()
	seen.took = time.Since(began)
	if err := context.Cause(ctx); !errors.Is(err, context.DeadlineExceeded) {
		return pacedCalls{}, err
	}
	return seen, nil
}

// bunchingOf returns the most by which any run of calls is shorter than one turn for each call after its first.
func bunchingOf(times []time.Duration, turn time.Duration) (most time.Duration) {
	var due time.Duration // of the next call, if the earlier ones had kept their distance
	for _, at := range times {
		most = max(most, due-at)
		due = max(due, at) + turn
	}
	return most
}

func standardLimiter(_ *lab, perSecond int) ([]pacer, func(), error) {
	return []pacer{timerate.NewLimiter(timerate.Limit(perSecond), 1).Wait}, func() {}, nil
}

func pacerAt(node httpapi.LimiterNode, perSecond int) pacer {
	return waitingFor(httpapi.NewLimiter(node, "provider", fmt.Sprint(perSecond, "/s"), httpapi.WithBurst(1)), "account")
}

func waitingFor(bucket *httpapi.Limiter, key string) pacer {
	return func(ctx context.Context) error {
		_, err := bucket.Wait(ctx, key)
		return err
	}
}

func waitingNodes(count int) func(*lab, int) ([]pacer, func(), error) {
	return func(l *lab, perSecond int) (pacers []pacer, stop func(), err error) {
		nodes, stop, err := l.nodesInProcess(count)
		for _, n := range nodes {
			pacers = append(pacers, pacerAt(n, perSecond))
		}
		return pacers, stop, err
	}
}

func waitingClient(l *lab, perSecond int) ([]pacer, func(), error) {
	nodes, stopNodes, err := l.nodesInProcess(1)
	if err != nil {
		return nil, nil, err
	}
	daemon := httptest.NewServer(httpapi.New(httpapi.Options{Node: nodes[0]}).Handler())
	c, err := client.New(client.Options{Addresses: []string{daemon.URL}})
	stop := func() {
		if c != nil {
			_ = c.Close(l.ctx) // it has no settlements to finish
		}
		daemon.Close()
		stopNodes()
	}
	if err != nil {
		stop()
		return nil, nil, err
	}
	return []pacer{pacerAt(c, perSecond)}, stop, nil
}

// nodesInProcess returns the nodes of a cluster, once their keys have stopped moving.
func (l *lab) nodesInProcess(count int) (nodes []*murmurate.Node, stop func(), err error) {
	stop = func() {
		for _, n := range nodes {
			_ = n.Close(l.ctx) // they store nothing
		}
	}
	o := murmurate.Options{Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)}
	for i := range count {
		o.Name = fmt.Sprint("n", i)
		n, err := murmurate.Start(l.ctx, o)
		if err != nil {
			stop()
			return nil, nil, err
		}
		nodes = append(nodes, n)
		o.Join = []string{nodes[0].GossipAddr().String()}
	}

	isBusy := func(n *murmurate.Node) bool {
		s := n.Status()
		return !s.Ready || s.PendingIn+s.PendingOut+s.UnsyncedPartitions > 0 || len(n.Members()) < count
	}
	for slices.ContainsFunc(nodes, isBusy) && l.ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
	return nodes, stop, nil
}
