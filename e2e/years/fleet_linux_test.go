package years

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	daemons = 3
	// addressSets is how many sets of ports the processes use in turn. There are too few free
	// ports to give each of thousands its own.
	addressSets = 16

	secret        = "MURMURATE_CLUSTER_SECRET=a secret that lasts for two years of deploys"
	webhookSecret = "whsec_dHdvIHllYXJzIG9mIHdlYmhvb2tzIG9uIGxvb3BiYWNr"
)

// fleet is three daemons with disks, and one instance of an application that embeds a node without a disk.
type fleet struct {
	*harness.Cluster
	clocks *harness.Clocks
	config string
	today  int // counted from 0

	addresses [addressSets]struct{ http, gossip, peer, redis string }
	starts    int
	retries   atomic.Int64
}

func startFleet(t *testing.T, clocks *harness.Clocks, webhookURL string) *fleet {
	config := fmt.Sprintf("webhook: {url: %q, secret: %q, include_keys: true}\n%s", webhookURL, webhookSecret, policies)
	f := &fleet{clocks: clocks, config: harness.TempFile(t, config)}
	for i := range f.addresses {
		set := &f.addresses[i]
		for _, address := range []*string{&set.http, &set.gossip, &set.peer, &set.redis} {
			*address = testkit.FreeAddr(t)
		}
	}
	f.Cluster = harness.StartCluster(t, harness.ClusterOptions{Env: []string{secret}, Each: f.setUp})
	t.Cleanup(f.logLastWords)
	for i := range daemons {
		f.Start(fmt.Sprint("n", i+1))
	}
	f.Agree()
	f.Start("app")
	f.awaitHealth()
	return f
}

func (f *fleet) setUp(s *harness.Setup) {
	inUse := func(n *harness.Node) bool { return n.HTTP == f.addresses[f.starts%addressSets].http }
	for f.starts++; slices.ContainsFunc(f.Nodes, inUse); {
		f.starts++
	}
	set := f.addresses[f.starts%addressSets]
	s.Args = append(s.Args, "--http", set.http, "--gossip", set.gossip, "--peer", set.peer)
	if isInstance(s.Name) {
		s.Program = harness.BuildWithClocks(f.T, "e2e/limitservice", f.clocks.Commit)
	} else {
		s.Args = append(s.Args, "--config", f.config, "--redis", set.redis, "--data-dir", f.Disk(s.Name))
	}
	s.Log = io.Discard // a failure would print the logs of thousands of processes
	f.clocks.Place(s)
}

// logLastWords prints the end of the logs of the processes that were running when the test failed.
func (f *fleet) logLastWords() {
	if !f.T.Failed() {
		return
	}
	for _, n := range f.Nodes {
		lines := slices.Collect(strings.Lines(n.Output()))
		f.T.Logf("%s said last:\n%s", n.Name, strings.Join(lines[max(0, len(lines)-40):], ""))
	}
}

func isInstance(name string) bool { return strings.HasPrefix(name, "app") }

// daemons returns the running daemons, beginning with the one that has run longest.
func (f *fleet) daemons() []*harness.Node {
	return slices.DeleteFunc(slices.Clone(f.Nodes), func(n *harness.Node) bool { return isInstance(n.Name) })
}

func (f *fleet) instance() *harness.Node {
	return f.Nodes[slices.IndexFunc(f.Nodes, func(n *harness.Node) bool { return isInstance(n.Name) })]
}

// date returns the beginning of the current day in UTC.
func (f *fleet) date() time.Time { return f.clocks.Now().UTC().Truncate(day) }

// deploy replaces the application's instance, and one daemon or all. It returns how long each
// daemon took from its start until it was ready.
func (f *fleet) deploy() (joins []time.Duration) {
	// The application is replaced at the same time, as by another team.
	oldInstance := f.instance()
	oldInstance.Signal(syscall.SIGTERM)
	newInstance := f.Launch(fmt.Sprint("app", f.today))

	replaced := f.daemons()[:1]
	if f.today%30 == 29 {
		replaced = f.daemons()
	}
	for _, old := range replaced {
		f.Stop(old)
		name := old.Name
		switch f.today % 7 {
		case 2: // a new name on the same disk
			name = fmt.Sprint("renamed", f.starts)
			f.Rename(old.Name, name)
		case 5: // a new name on an empty disk
			name = fmt.Sprint("fresh", f.starts)
		}
		began := time.Now()
		f.Start(name)
		joins = append(joins, time.Since(began))
		f.awaitHealth()
	}

	if code := oldInstance.Wait(); code != 0 {
		f.T.Errorf("%s exited with %d", oldInstance.Name, code)
	}
	f.Nodes = harness.Without(f.Nodes, oldInstance) // only now are its addresses free
	newInstance.AwaitReady()
	f.awaitHealth()
	return joins
}

// awaitHealth waits until each daemon reaches all daemons in one ring, and has no keys left to move.
func (f *fleet) awaitHealth() {
	f.T.Helper()
	var want []string
	for _, n := range f.daemons() {
		want = append(want, n.Name)
	}
	slices.Sort(want)
	testkit.Eventually(f.T, fmt.Sprint("a healthy cluster on day ", f.today), func() bool {
		digests := map[string]bool{}
		for _, n := range f.daemons() {
			status := n.Status()
			digests[status.Digest] = true
			if !slices.Equal(reachedOwners(status), want) || !isSettled(n) {
				return false
			}
		}
		return len(digests) == 1
	})
}

func reachedOwners(status harness.ClusterStatus) (names []string) {
	for _, m := range status.Members {
		if m.Role == "owner" && m.State == "active" && m.Reachable {
			names = append(names, m.ID)
		}
	}
	slices.Sort(names)
	return names
}

func isSettled(n *harness.Node) bool {
	type condition struct {
		Name string
		OK   bool
	}
	var readiness struct{ Conditions []condition }
	testkit.Must(n.T, json.Unmarshal(n.Get("/readyz?verbose"), &readiness))
	return slices.Contains(readiness.Conditions, condition{Name: "settled", OK: true})
}

// checkApplication requires that the new instance admits exactly the five searches of its limit.
func (f *fleet) checkApplication() {
	admitted := 0
	for range 7 {
		path := fmt.Sprint("/search?user=visitor", f.today)
		if harness.Request(f.T, f.instance().HTTP, http.MethodPost, path).StatusCode == http.StatusOK {
			admitted++
		}
	}
	if admitted != 5 {
		f.T.Errorf("the application admitted %d of 7 searches, want 5", admitted)
	}
}

// call sends a request that is safe to repeat, and decodes the answer. As a careful client does, it
// repeats the request after 503. Any goroutine may use it.
func (f *fleet) call(via *harness.Node, method, path, body string, answer any) error {
	deadline := time.Now().Add(harness.Patience)
	for {
		status, text, err := send(via, method, path, body)
		switch {
		case err != nil:
			return fmt.Errorf("%s %s %s at %s: %w", method, path, body, via.Name, err)
		case status == http.StatusOK, status == http.StatusForbidden, status == http.StatusTooManyRequests:
			return json.Unmarshal(text, answer)
		case status != http.StatusServiceUnavailable, time.Now().After(deadline):
			return fmt.Errorf("%s %s %s at %s: %d %s", method, path, body, via.Name, status, text)
		}
		f.retries.Add(1)
		time.Sleep(10 * time.Millisecond)
	}
}

func send(via *harness.Node, method, path, body string) (status int, text []byte, err error) {
	request, err := http.NewRequest(method, "http://"+via.HTTP+path, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	response, err := harness.Client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	text, err = io.ReadAll(response.Body)
	return response.StatusCode, text, err
}

func (f *fleet) String() string {
	return fmt.Sprintf("%d calls repeated after 503", f.retries.Load())
}
