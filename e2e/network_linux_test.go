package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// bridged is a cluster whose nodes have a network namespace each. A bridge in
// another one joins them, and drops what it is told to.
type bridged struct {
	*fleet
	hub string // the bridge's namespace
	// space returns the namespace of a host.
	space func(host string) string
	// on adds to s what runs a node in the namespace of a host.
	on func(host string, s setup) setup
}

const bridgeSecret = "MURMURATE_CLUSTER_SECRET=a secret of nodes on a bridge"

var bridges atomic.Int32 // of this process

// newBridged starts size nodes, each as s says.
func newBridged(t *testing.T, size int, s setup) *bridged {
	t.Helper()
	b := newBridge(t, size)
	b.fleet = newFleet(t, size, func(name string) setup { return b.on(name, s) })
	return b
}

// newBridge makes the namespaces of the hosts n1 to nN, and starts no node.
func newBridge(t *testing.T, size int) *bridged {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	if os.Geteuid() != 0 {
		unable(t, "network namespaces need root")
	}
	ip := find(t, "ip")
	_ = find(t, "nft")
	number := bridges.Add(1)
	space := func(name string) string { return fmt.Sprintf("murmurate-%d-%d-%s", os.Getpid(), number, name) }
	b := &bridged{hub: space("hub"), space: space}
	add := func(name string) {
		t.Helper()
		run(t, "", "ip", "netns", "add", name)
		t.Cleanup(func() { run(t, "", "ip", "netns", "delete", name) })
	}
	add(b.hub)
	run(t, "", "ip", "-n", b.hub, "link", "add", "bridge", "type", "bridge")
	run(t, "", "ip", "-n", b.hub, "link", "set", "bridge", "up")
	for i := range size {
		name := fmt.Sprintf("n%d", i+1)
		add(space(name))
		run(t, "", "ip", "-n", b.hub, "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", space(name))
		run(t, "", "ip", "-n", b.hub, "link", "set", name, "master", "bridge", "up")
		run(t, "", "ip", "-n", space(name), "address", "add", address(name)+"/24", "dev", "eth0")
		run(t, "", "ip", "-n", space(name), "link", "set", "eth0", "up")
		run(t, "", "ip", "-n", space(name), "link", "set", "lo", "up")
	}
	b.on = func(name string, s setup) setup {
		// Loopback is that of the namespace; the address is this node's alone so
		// that it says which one is meant.
		http := fmt.Sprintf("127.%d.0.%s:7380", number, strings.TrimPrefix(name, "n"))
		ways.Store(http, inside(space(name)))
		return setup{
			by:  []string{ip, "netns", "exec", space(name)},
			env: append([]string{bridgeSecret}, s.env...),
			args: append([]string{"--http", http, "--gossip", address(name) + ":7381", "--peer", address(name) + ":7382"},
				s.args...),
		}
	}
	return b
}

// address is that of a node on the bridge.
func address(name string) string { return "10.77.0." + strings.TrimPrefix(name, "n") }

// unable skips a test that the machine cannot run, unless all must run.
func unable(t *testing.T, why string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal(why)
	}
	t.Skip(why)
}

// run runs a command to its end.
func run(t *testing.T, input, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(find(t, name), args...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

// inside dials from a namespace. A connection belongs to the one that it was
// made in, whoever uses it.
func inside(namespace string) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		return openInside(namespace, func() (net.Conn, error) { return (&net.Dialer{}).DialContext(ctx, network, addr) })
	}
}

// openInside opens a socket in a namespace.
func openInside[Socket any](namespace string, open func() (Socket, error)) (none Socket, err error) {
	runtime.LockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return none, err
	}
	defer home.Close()
	there, err := os.Open("/run/netns/" + namespace)
	if err != nil {
		return none, err
	}
	defer there.Close()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return none, err
	}
	defer func() {
		if unix.Setns(int(home.Fd()), unix.CLONE_NEWNET) == nil {
			runtime.UnlockOSThread()
		} // otherwise the thread ends with its goroutine
	}()
	return open()
}

// way is traffic from one node to another.
type way struct{ from, to *node }

// drop has the bridge drop what goes these ways, and nothing else.
func (b *bridged) drop(t *testing.T, ways ...way) {
	t.Helper()
	var links []link
	for _, w := range ways {
		links = append(links, link{w.from.name, w.to.name})
	}
	b.dropLinks(t, links...)
}

// link is traffic from one host to another.
type link struct{ from, to string }

// dropLinks is drop for nodes that are not named after their hosts.
func (b *bridged) dropLinks(t *testing.T, links ...link) {
	t.Helper()
	var rules strings.Builder
	rules.WriteString("table bridge cut\ndelete table bridge cut\ntable bridge cut {\nchain forward {\n")
	rules.WriteString("type filter hook forward priority 0\n")
	for _, l := range links {
		fmt.Fprintf(&rules, "iifname %q oifname %q drop\n", l.from, l.to)
	}
	rules.WriteString("}\n}\n")
	run(t, rules.String(), "ip", "netns", "exec", b.hub, find(t, "nft"), "-f", "-")
}

// between are all ways from one side to another.
func between(from, to []*node) (ways []way) {
	for _, f := range from {
		for _, t := range to {
			ways = append(ways, way{f, t})
		}
	}
	return ways
}

// pinNeighbors gives the hosts n1 to nN permanent ARP entries for each other. All namespaces
// share one table of learned entries, 1,024 by default, so the kernel drops packets from about
// 32 hosts on. Permanent entries do not count toward that limit.
func (b *bridged) pinNeighbors(t *testing.T, size int) {
	t.Helper()
	for host := 1; host <= size; host++ {
		var commands strings.Builder
		fmt.Fprintf(&commands, "link set eth0 address 02:00:00:00:00:%02x\n", host)
		for other := 1; other <= size; other++ {
			ip := address(fmt.Sprint("n", other))
			fmt.Fprintf(&commands, "neighbor replace %s lladdr 02:00:00:00:00:%02x dev eth0 nud permanent\n", ip, other)
		}
		run(t, commands.String(), "ip", "-n", b.space(fmt.Sprint("n", host)), "-batch", "-")
	}
}

// unplug takes hosts off the bridge, so that all packets to and from them are lost.
func (b *bridged) unplug(t *testing.T, hosts ...string) {
	t.Helper()
	var commands strings.Builder
	for _, host := range hosts {
		fmt.Fprintf(&commands, "link set %s nomaster\n", host)
	}
	run(t, commands.String(), "ip", "-n", b.hub, "-batch", "-")
}

// firewall replaces the nftables rules for the packets that a host receives.
func (b *bridged) firewall(t *testing.T, host string, rules ...string) {
	t.Helper()
	const table = `table ip firewall
delete table ip firewall
table ip firewall {
chain input {
type filter hook input priority 0
%s
}
}
`
	script := fmt.Sprintf(table, strings.Join(rules, "\n"))
	run(t, script, "ip", "netns", "exec", b.space(host), find(t, "nft"), "-f", "-")
}
