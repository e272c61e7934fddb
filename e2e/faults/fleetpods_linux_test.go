package faults

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// podFleet runs instances of e2e/fleetservice as an orchestrator does: each gets a new name and
// address, finds the others under one host name, and receives calls once it is ready.
type podFleet struct {
	t         *testing.T
	network   *harness.Bridge
	program   string
	dir       string // of the logs
	hostsFile *os.File
	events    *log.Logger
	figures   []string
	users     atomic.Int64 // how many have been named

	mu   sync.Mutex
	pods []*pod // including those that are gone; only the test's goroutine appends
}

// podSpec says how a pod differs from an owner in production on an unused host.
type podSpec struct {
	program  string
	host     string
	joinName string
	role     string
	env      []string
}

// pod is one process of the service.
type pod struct {
	*harness.Node
	podSpec
	listed     bool          // whether joinName resolves to it
	readyAfter time.Duration // valid once node.ready is closed
	gone       atomic.Bool   // set before the test ends or silences it
}

// podReadiness is the answer to GET /ready.
type podReadiness struct {
	Ready      bool
	Conditions []struct {
		OK     bool
		Detail string
	}
}

// newPodFleet makes a network with room for so many pods, and starts none.
func newPodFleet(t *testing.T, program string, hosts int) *podFleet {
	t.Helper()
	f := &podFleet{t: t, program: program, network: harness.NewBridge(t, hosts)}
	f.network.PinNeighbors(t, hosts)
	row := filepath.Base(t.Name())
	f.dir = testkit.Value(os.MkdirTemp("", "murmurate-fleet-"+row+"-"))
	t.Cleanup(func() {
		t.Logf("ROW %s: %s", row, strings.Join(f.figures, "; "))
		if t.Failed() || *fleetKeep {
			t.Logf("the logs are in %s", f.dir)
			return
		}
		os.RemoveAll(f.dir)
	})
	f.hostsFile = f.createFile("hosts")
	f.events = log.New(f.createFile("events.log"), "", log.Lmicroseconds)
	return f
}

func (f *podFleet) createFile(name string) *os.File {
	file := testkit.Value(os.Create(filepath.Join(f.dir, name)))
	f.t.Cleanup(func() { file.Close() })
	return file
}

// report adds a figure to the row's line.
func (f *podFleet) report(format string, args ...any) {
	f.figures = append(f.figures, fmt.Sprintf(format, args...))
	f.events.Printf(format, args...)
}

// require reports a figure, and fails the row unless its requirement is met.
func (f *podFleet) require(met bool, want, format string, args ...any) {
	figure := fmt.Sprintf(format, args...)
	if !met {
		f.t.Fail()
		figure += " (NOT MET: want " + want + ")"
	}
	f.report("%s", figure)
}

// launch starts pods together, and does not wait for them.
func (f *podFleet) launch(count int, spec podSpec) []*pod {
	spec.program = cmp.Or(spec.program, f.program)
	spec.joinName = cmp.Or(spec.joinName, "production.test")
	var added []*pod
	for i := range count {
		p := &pod{podSpec: spec, listed: spec.role != "client"}
		p.host = cmp.Or(spec.host, fmt.Sprint("n", len(f.pods)+i+1))
		added = append(added, p)
	}
	f.publish(slices.Concat(f.pods, added))
	for _, p := range added {
		f.spawn(p)
	}
	return added
}

func (f *podFleet) spawn(p *pod) {
	s := f.network.On(p.host, harness.Setup{Env: p.env, Args: []string{"--join", p.joinName + ":7381", "--role", p.role}})
	s.Name = fmt.Sprintf("pod-%02d", len(f.pods)+1)
	s.Program = p.program
	s.Log = f.createFile(s.Name + ".log")
	// "ip netns exec" makes a mount namespace, so only this process sees the file.
	s.Wrapper = append(s.Wrapper, "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, f.hostsFile.Name())

	began := time.Now()
	p.Node = harness.Spawn(f.t, s)
	p.HTTP = s.Args[slices.Index(s.Args, "--http")+1]
	f.events.Printf("%s starts at %s; profile: ip netns exec %s go tool pprof http://%s/debug/pprof/profile",
		p.Name, harness.HostAddress(p.host), f.network.Space(p.host), p.HTTP)
	go f.probe(p, began)

	f.mu.Lock()
	defer f.mu.Unlock()
	f.pods = append(f.pods, p)
}

// probe polls a pod until it is ready or has ended.
func (f *podFleet) probe(p *pod, began time.Time) {
	for !harness.IsClosed(p.Done) {
		var readiness podReadiness
		err := p.inspect("/ready", &readiness)
		if err == nil && readiness.Ready {
			p.readyAfter = time.Since(began).Round(10 * time.Millisecond)
			f.events.Printf("%s is ready after %v", p.Name, p.readyAfter)
			close(p.Ready)
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// hostsCache is how long Go's resolver caches /etc/hosts. It acts as the TTL of the join names.
const hostsCache = 5 * time.Second

// publish makes the join names resolve to the listed pods.
func (f *podFleet) publish(pods []*pod) {
	var lines strings.Builder
	for _, p := range pods {
		if p.listed {
			fmt.Fprintln(&lines, harness.HostAddress(p.host), p.joinName)
		}
	}
	// Padding instead of truncating means that no pod reads an empty file.
	_, err := f.hostsFile.WriteAt(fmt.Appendf(nil, "%-4095s\n", lines.String()), 0)
	testkit.Must(f.t, err)
}

// withdraw takes pods out of the load balancer and of their join name.
func (f *podFleet) withdraw(pods ...*pod) {
	for _, p := range pods {
		p.gone.Store(true)
		p.listed = false
	}
	f.publish(f.pods)
}

// kill ends pods at once. Their hosts stay up, and refuse connections.
func (f *podFleet) kill(pods ...*pod) {
	f.withdraw(pods...)
	for _, p := range pods {
		p.Signal(syscall.SIGKILL)
		f.events.Printf("%s is killed", p.Name)
	}
	for _, p := range pods {
		p.Wait()
	}
}

// silence disconnects the hosts of pods, without closing a connection.
func (f *podFleet) silence(pods ...*pod) {
	f.withdraw(pods...)
	var hosts []string
	for _, p := range pods {
		hosts = append(hosts, p.host)
	}
	f.network.Unplug(f.t, hosts...)
	f.events.Printf("the hosts %v are silent", hosts)
}

// serving returns the pods that a load balancer would use.
func (f *podFleet) serving() []*pod {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(f.pods), func(p *pod) bool {
		return p.gone.Load() || !harness.IsClosed(p.Ready)
	})
}

// await polls for a state without which the row cannot go on. It waits far longer than any
// requirement allows, so that a miss still has a figure.
func (f *podFleet) await(what string, reached func() bool) {
	f.t.Helper()
	deadline := time.Now().Add(3 * harness.Patience)
	for !reached() {
		for _, p := range f.pods {
			if harness.IsClosed(p.Done) && !p.gone.Load() {
				f.t.Fatalf("%s ended by itself:\n%s", p.Name, p.Output())
			}
		}
		if time.Now().After(deadline) {
			f.t.Fatalf("timed out waiting for %s", what)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// awaitReady returns the longest time that one of the pods took to become ready.
func (f *podFleet) awaitReady(pods []*pod) (longest time.Duration) {
	f.t.Helper()
	for _, p := range pods {
		f.await(p.Name+" to become ready", func() bool { return harness.IsClosed(p.Ready) })
		longest = max(longest, p.readyAfter)
	}
	return longest
}

// awaitSettled waits until the owners are ready, reach each other, and have copied all partitions.
func (f *podFleet) awaitSettled(owners []*pod) {
	f.t.Helper()
	f.awaitReady(owners)
	for _, p := range owners {
		f.await(p.Name+" to settle", func() bool {
			var status struct {
				Majority                                  bool
				UnsyncedPartitions, PendingIn, PendingOut int
			}
			testkit.Must(f.t, p.inspect("/status", &status))
			moving := status.UnsyncedPartitions + status.PendingIn + status.PendingOut
			return status.Majority && moving == 0 && p.reaches(owners) == len(owners)
		})
	}
}

// start launches a cluster, and waits until it is exact.
func (f *podFleet) start(count int, spec podSpec) []*pod {
	f.t.Helper()
	pods := f.launch(count, spec)
	f.awaitSettled(pods)
	f.await("the new cluster to be exact", func() bool {
		return f.exhaust(pods, "conserve", f.newUsers(sampledUsers)).all(100)
	})
	f.awaitSettled(pods)
	f.events.Print("the cluster has settled")
	return pods
}

// inspect decodes the answer to a GET request.
func (p *pod) inspect(path string, into any) error {
	resp, err := harness.Client.Get("http://" + p.HTTP + path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(resp.Body).Decode(into)
}

// reaches counts those of the pods that p lists as reachable members.
func (p *pod) reaches(pods []*pod) (count int) {
	var members []struct {
		ID        string
		Reachable bool
	}
	testkit.Must(p.T, p.inspect("/members", &members))
	for _, member := range members {
		wanted := slices.ContainsFunc(pods, func(other *pod) bool { return other.Name == member.ID })
		if wanted && member.Reachable {
			count++
		}
	}
	return count
}
