package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server"
)

const (
	// anyPort takes a free port on loopback.
	anyPort = "127.0.0.1:0"
	// demoSettles bounds the time that the nodes take to find each other.
	demoSettles = 15 * time.Second
)

// demoZones are given to the nodes in turn.
var demoZones = []string{"zone-a", "zone-b", "zone-c"}

// demoCluster are the nodes of the demo. The first always runs. One goroutine calls all methods
// but kill and restart.
type demoCluster struct {
	members []*demoMember
	// changing serializes kills, restarts and close.
	changing sync.Mutex
	// checks are the sample checks in flight. Each ends within the nodes' deadline.
	checks sync.WaitGroup
}

// demoMember is one node of the demo, and the sample traffic that it got.
type demoMember struct {
	name, zone      string
	dataDir         string                        // temporary; empty if none could be made
	server          atomic.Pointer[server.Server] // nil while it is killed
	address         atomic.Pointer[string]        // of its HTTP listener, now or last
	allowed, denied atomic.Int64                  // since the last second was shown
}

func (m *demoMember) url() string { return "http://" + *m.address.Load() }

// add starts one more node. The first listens on addr, or without one on the usual address if
// that is free, so that the other commands find it without --server.
func (c *demoCluster) add(ctx context.Context, addr string) error {
	n := len(c.members)
	addresses := []string{anyPort}
	switch {
	case n > 0:
	case addr != "":
		addresses = []string{addr}
	default:
		addresses = []string{config.Default().HTTP.Listen, anyPort}
	}
	m := &demoMember{name: fmt.Sprintf("demo-%d", n+1), zone: demoZones[n%len(demoZones)]}

	// With a data directory, a killed node stays a member, so the dashboard can show who stands
	// in for it. On a read-only file system the demo runs without one.
	m.dataDir, _ = os.MkdirTemp("", "murmurate-demo-")
	if err := c.start(ctx, m, addresses...); err != nil {
		_ = os.RemoveAll(m.dataDir)
		return err
	}
	c.members = append(c.members, m)
	return nil
}

// start runs m on the first of the HTTP addresses that works, and joins it to the first node.
func (c *demoCluster) start(ctx context.Context, m *demoMember, addresses ...string) error {
	policies, err := demoPolicies(m.dataDir != "")
	if err != nil {
		return err
	}
	settings := map[string]any{
		"node.name":       m.name,
		"node.zone":       m.zone,
		"node.data_dir":   m.dataDir,
		"top.reveal_keys": true, // the keys are made up
		"http.open":       true, // for --http; the demo has nothing to protect, and its callers have no token
		"cluster.gossip":  anyPort,
		"cluster.peer":    anyPort,
	}
	if len(c.members) > 0 {
		settings[joinSetting] = []string{c.members[0].server.Load().Node().GossipAddr().String()}
	}
	for _, address := range addresses {
		settings["http.listen"] = address
		var srv *server.Server
		srv, err = server.Start(ctx, server.Options{Env: []string{}, Settings: settings, Policies: policies, Logger: slog.New(slog.DiscardHandler)})
		if err == nil {
			m.address.Store(new(strings.TrimPrefix(srv.URL(), "http://")))
			m.server.Store(srv)
			break
		}
	}
	return err
}

// settle waits until all nodes agree on who counts what, so that no counter
// changes hands under the traffic.
func (c *demoCluster) settle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, demoSettles)
	defer cancel()
	poll := time.NewTicker(readyPoll)
	defer poll.Stop()
	for !c.settled() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("the %d nodes did not find each other: %w", len(c.members), ctx.Err())
		case <-poll.C:
		}
	}
	return nil
}

func (c *demoCluster) settled() bool {
	digest := c.members[0].server.Load().Node().Digest()
	for _, m := range c.members {
		if node := m.server.Load().Node(); !node.Readiness().Ready || len(node.Members()) != len(c.members) || node.Digest() != digest {
			return false
		}
	}
	return true
}

// addControls lets every dashboard kill and restart nodes, until ctx ends.
func (c *demoCluster) addControls(ctx context.Context) {
	c.changing.Lock()
	defer c.changing.Unlock()
	for _, m := range c.members {
		m.server.Load().SetDemoControls(c.controls(ctx, m))
	}
}

func (c *demoCluster) welcome() demoWelcome {
	w := demoWelcome{Dashboard: c.members[0].url() + "/ui/"}
	for _, m := range c.members {
		w.Servers = append(w.Servers, m.url())
	}
	return w
}

// send gives a check to one of the running nodes, as a load balancer would. It does not wait.
func (c *demoCluster) send(ctx context.Context, r policy.Request) {
	for {
		m := c.members[pick(len(c.members))]
		if srv := m.server.Load(); srv != nil {
			c.checks.Go(func() { m.sample(ctx, srv.Node(), r) })
			return
		}
	}
}

// second is what happened since the last call.
func (c *demoCluster) second() demoSecond {
	var s demoSecond
	for _, m := range c.members {
		line := demoLine{Name: m.name, Server: m.url(), Killed: true, tally: tally{int(m.allowed.Swap(0)), int(m.denied.Swap(0))}}
		if srv := m.server.Load(); srv != nil {
			line.Keys = srv.Node().Keys()
			line.Killed = false
		}
		s.Members = append(s.Members, line)
	}
	return s
}

// close stops all nodes at once and removes their data. The context of the controls must have ended.
func (c *demoCluster) close() {
	c.checks.Wait()
	c.changing.Lock()
	defer c.changing.Unlock()
	var closing sync.WaitGroup
	for _, m := range c.members {
		if srv := m.server.Swap(nil); srv != nil {
			closing.Go(func() { _ = srv.Close() }) // a demo has nothing to lose
		}
	}
	closing.Wait()
	for _, m := range c.members {
		_ = os.RemoveAll(m.dataDir)
	}
}
