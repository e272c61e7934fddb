package integration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/membership"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/policy"
)

// The seeds of a namespace: a headless Service, and one with a cluster IP.
const (
	peersName = "peers"
	seedName  = "seed"
)

var clusterIP = netip.MustParseAddr("10.96.0.1")

// dnsCacheLife is how long a cachingDNS keeps an answer, as CoreDNS commonly does.
const dnsCacheLife = 30 * time.Second

// cachingDNS is a mock DNS server for one name. It also caches the answer that the name has no address.
type cachingDNS struct {
	records func() []netip.Addr

	mu      sync.Mutex
	cached  []netip.Addr
	expires time.Time
}

func (d *cachingDNS) lookUp() ([]netip.Addr, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !time.Now().Before(d.expires) {
		d.cached = d.records()
		d.expires = time.Now().Add(dnsCacheLife)
	}
	if len(d.cached) == 0 {
		return nil, errors.New("no such host")
	}
	return d.cached, nil
}

// namespace runs nodes on virtual time as Kubernetes runs pods. Each start has a new address, which the
// Services list a second later, and which falls silent when the pod has ended.
type namespace struct {
	t       *testing.T
	network *memnet.Network
	log     testkit.Log
	// options are those of every pod.
	options murmurate.Options
	// volumes maps a pod's name to its data directory. It is nil if the pods have none.
	volumes map[string]string
	// servers are two replicas of the DNS server, each with its own cache.
	servers [2]*cachingDNS

	mu     sync.Mutex
	random *rand.Rand
	pods   []*pod
	starts int
}

// pod is a node and its cluster.Network.
type pod struct {
	hostedNode
	namespace *namespace
	name      string
	created   time.Time
	// started is set once murmurate.Start has returned.
	started atomic.Bool
}

func inNamespace(t *testing.T, seed uint64, list []policy.Policy, test func(t *testing.T, ns *namespace)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // memberlist's last probes run out
		ns := &namespace{t: t, network: memnet.New(seed), random: rand.New(rand.NewPCG(seed, 0))}
		// Without a delay, a node would join between two probes of a test.
		ns.network.Delay(5*time.Millisecond, 5*time.Millisecond)
		ns.options = murmurate.Options{Join: []string{peersName}, Insecure: true, Policies: policies(t, list...)}
		for i := range ns.servers {
			ns.servers[i] = &cachingDNS{records: ns.endpoints}
		}
		defer func() {
			for _, p := range ns.running() {
				p.kill()
			}
			if t.Failed() {
				t.Log(&ns.log)
			}
		}()
		test(t, ns)
	})
}

// giveVolumes gives the named pods data directories.
func (ns *namespace) giveVolumes(names ...string) {
	ns.volumes = make(map[string]string)
	for _, name := range names {
		ns.volumes[name] = ns.t.TempDir()
	}
}

// between returns a random duration.
func (ns *namespace) between(least, most time.Duration) time.Duration {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	return least + time.Duration(ns.random.Int64N(int64(most-least)+1))
}

// endpoints returns the addresses that the Services list.
func (ns *namespace) endpoints() (addresses []netip.Addr) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	for _, p := range ns.pods {
		if time.Since(p.created) >= time.Second {
			addresses = append(addresses, p.host.Addr())
		}
	}
	return addresses
}

// refreshDNS makes both servers cache the current endpoints.
func (ns *namespace) refreshDNS() {
	for _, server := range ns.servers {
		server.mu.Lock()
		server.expires = time.Time{}
		server.mu.Unlock()
		_, _ = server.lookUp()
	}
}

// create starts a pod in the background.
func (ns *namespace) create(name string) *pod {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	ns.starts++
	addr := netip.AddrFrom4([4]byte{10, 244, 0, byte(ns.starts)})
	p := &pod{hostedNode: hostedNode{host: ns.network.Host(addr)}, namespace: ns, name: name, created: time.Now()}
	ns.pods = append(ns.pods, p)

	o := ns.options
	o.Name = name
	o.Gossip = addr.String() + ":7381"
	o.Peer = addr.String() + ":7382"
	o.DataDir = ns.volumes[name]
	o.Network = p
	o.Logger = ns.log.Logger().With("node", name)
	server := ns.servers[ns.random.IntN(len(ns.servers))]
	ctx := membership.WithLookUp(ns.t.Context(), func(_ context.Context, host string) ([]netip.Addr, error) {
		if host == seedName {
			return []netip.Addr{clusterIP}, nil
		}
		return server.lookUp()
	})
	ctx = token.WithMemberID(ctx, ns.random.Uint64())
	go func() {
		node, err := murmurate.Start(ctx, o)
		if err != nil {
			ns.t.Errorf("%s does not start: %v", name, err)
			return
		}
		p.Node = node
		p.started.Store(true)
	}()
	return p
}

// createWithin starts the pods in the background, each at a random time within spread.
func (ns *namespace) createWithin(spread time.Duration, names ...string) {
	for _, name := range names {
		time.AfterFunc(ns.between(0, spread), func() { ns.create(name) })
	}
}

// running returns the pods whose nodes have started.
func (ns *namespace) running() []*pod {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(ns.pods), func(p *pod) bool { return !p.started.Load() })
}

// ready returns the pods to which a Service sends calls.
func (ns *namespace) ready() []*pod {
	return slices.DeleteFunc(ns.running(), func(p *pod) bool { return !p.Readiness().Ready })
}

// awaitReady waits until that many pods are ready, and returns how long that took. Meanwhile, it calls
// probe for each ready pod ten times a second.
func (ns *namespace) awaitReady(count int, within time.Duration, probe func(*pod)) time.Duration {
	ns.t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		ready := ns.ready()
		for _, p := range ready {
			probe(p)
		}
		if len(ready) == count {
			return time.Since(began)
		}
		if time.Since(began) > within {
			ns.t.Fatalf("%d of %d pods are ready after %v", len(ready), count, within)
		}
	}
}

func noProbe(*pod) {}

// install starts the pods, and waits until they are ready and have copied their counters.
func (ns *namespace) install(names ...string) []*pod {
	ns.t.Helper()
	ns.createWithin(0, names...)
	ns.awaitReady(len(names), time.Minute, noProbe)
	time.Sleep(2 * time.Second)
	return ns.ready()
}

// stop ends the pod as SIGTERM does. Pods that stop together may fail to hand off their counters.
func (p *pod) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	_ = p.Close(ctx)
	p.kill()
}

func (p *pod) kill() {
	p.host.PowerOff()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = p.Close(ended)

	ns := p.namespace
	ns.mu.Lock()
	defer ns.mu.Unlock()
	ns.pods = slices.DeleteFunc(ns.pods, func(other *pod) bool { return other == p })
}

func (p *pod) ListenGossip(addr string) (cluster.GossipTransport, error) {
	inner, err := p.hostedNode.ListenGossip(addr)
	return kubeProxy{GossipTransport: inner, namespace: p.namespace}, err
}

// kubeProxy connects a stream for the cluster IP to a random endpoint.
type kubeProxy struct {
	cluster.GossipTransport
	namespace *namespace
}

func (k kubeProxy) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if netip.MustParseAddrPort(addr).Addr() == clusterIP {
		endpoints := k.namespace.endpoints()
		if len(endpoints) == 0 {
			return nil, errors.New("connection refused")
		}
		chosen := k.namespace.between(0, time.Duration(len(endpoints)-1))
		addr = fmt.Sprint(endpoints[chosen], ":7381")
	}
	return k.GossipTransport.DialTimeout(addr, timeout)
}
