package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// fleet is a cluster whose nodes come and go.
type fleet struct {
	t     *testing.T
	each  func(name string) setup // what a node is started with besides its name and whom it joins
	nodes []*node                 // that run
}

// newFleet starts size nodes, n1 and so on, one after the other.
func newFleet(t *testing.T, size int, each func(name string) setup) *fleet {
	t.Helper()
	f := &fleet{t: t, each: each}
	for i := range size {
		f.begin(fmt.Sprintf("n%d", i+1))
	}
	f.agree()
	return f
}

// begin starts a node that joins the others, and waits until it is ready.
func (f *fleet) begin(name string) *node {
	f.t.Helper()
	s := f.each(name)
	s.name = name
	if len(f.nodes) > 0 {
		var others []string
		for _, n := range f.nodes {
			others = append(others, n.gossip)
		}
		s.args = append(slices.Clone(s.args), "--join", strings.Join(others, ","))
	}
	n := start(f.t, s)
	n.await(n.ready, "become ready")
	f.nodes = append(f.nodes, n)
	return n
}

// end tells a node to end, and waits until it has.
func (f *fleet) end(n *node) {
	f.t.Helper()
	n.signal(syscall.SIGTERM)
	if code := n.end(); code != 0 {
		f.t.Errorf("%s ended with %d", n.name, code)
	}
	f.nodes = slices.DeleteFunc(f.nodes, func(other *node) bool { return other == n })
}

// roll ends each node and starts it anew, one after the other. begun hears of
// the new ones.
func (f *fleet) roll(begun func(*node)) {
	f.t.Helper()
	for _, n := range slices.Clone(f.nodes) {
		f.end(n)
		begun(f.begin(n.name))
	}
}

// crash kills all nodes at one time, and starts them anew.
func (f *fleet) crash() {
	f.t.Helper()
	killed := f.nodes
	for _, n := range killed {
		n.signal(syscall.SIGKILL)
	}
	f.nodes = nil
	for _, n := range killed {
		n.end()
	}
	for _, n := range killed {
		f.begin(n.name)
	}
	f.agree()
}

// agree waits until all see each other in one ring.
func (f *fleet) agree() {
	f.t.Helper()
	testkit.Eventually(f.t, "all nodes to agree", func() bool { return agreed(f.nodes) })
}

// agreed reports whether each node reaches all, and no other, in one ring.
func agreed(nodes []*node) bool {
	digest := nodes[0].status().Digest
	for _, n := range nodes {
		if s := n.status(); s.Digest != digest || len(s.Members) != len(nodes) || n.active() != len(nodes) {
			return false
		}
	}
	return true
}

// configured is a node with a configuration file.
func configured(t *testing.T, text string) setup {
	t.Helper()
	file := filepath.Join(t.TempDir(), "murmurate.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return setup{args: []string{"--config", file}}
}

// alike starts every node with s.
func alike(s setup) func(string) setup { return func(string) setup { return s } }
