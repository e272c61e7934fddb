package harness

import (
	"context"
	"fmt"
	"net"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// Bridge is a set of hosts that have a network namespace each. A bridge in
// another one joins them, and drops what it is told to.
type Bridge struct {
	Hub string // the bridge's namespace
	// Space returns the namespace of a host.
	Space func(host string) string
	// On adds to s what runs a node in the namespace of a host.
	On func(host string, s Setup) Setup
}

const bridgeSecret = "MURMURATE_CLUSTER_SECRET=a secret of nodes on a bridge"

var bridges atomic.Int32 // of this process

// NewBridge makes the namespaces of the hosts n1 to nN, and starts no node.
func NewBridge(t *testing.T, size int) *Bridge {
	t.Helper()
	StartsProcesses(t)
	if os.Geteuid() != 0 {
		Unable(t, "network namespaces need root")
	}
	ip := Find(t, "ip")
	_ = Find(t, "nft")
	number := bridges.Add(1)
	space := func(name string) string { return fmt.Sprintf("murmurate-%d-%d-%s", os.Getpid(), number, name) }
	b := &Bridge{Hub: space("hub"), Space: space}
	add := func(name string) {
		t.Helper()
		Run(t, "", "ip", "netns", "add", name)
		t.Cleanup(func() { Run(t, "", "ip", "netns", "delete", name) })
	}
	add(b.Hub)
	Run(t, "", "ip", "-n", b.Hub, "link", "add", "bridge", "type", "bridge")
	Run(t, "", "ip", "-n", b.Hub, "link", "set", "bridge", "up")
	for i := range size {
		name := fmt.Sprintf("n%d", i+1)
		add(space(name))
		Run(t, "", "ip", "-n", b.Hub, "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", space(name))
		Run(t, "", "ip", "-n", b.Hub, "link", "set", name, "master", "bridge", "up")
		Run(t, "", "ip", "-n", space(name), "address", "add", HostAddress(name)+"/24", "dev", "eth0")
		Run(t, "", "ip", "-n", space(name), "link", "set", "eth0", "up")
		Run(t, "", "ip", "-n", space(name), "link", "set", "lo", "up")
	}
	b.On = func(name string, s Setup) Setup {
		// Loopback is that of the namespace; the address is this node's alone so
		// that it says which one is meant.
		http := fmt.Sprintf("127.%d.0.%s:7380", number, strings.TrimPrefix(name, "n"))
		Dialers.Store(http, DialInside(space(name)))
		s.Wrapper = []string{ip, "netns", "exec", space(name)}
		s.Env = append([]string{bridgeSecret}, s.Env...)
		s.Args = append([]string{"--http", http, "--gossip", HostAddress(name) + ":7381", "--peer", HostAddress(name) + ":7382"}, s.Args...)
		return s
	}
	return b
}

// Place runs a node on the host that has its name. It suits ClusterOptions.Each.
func (b *Bridge) Place(s *Setup) {
	*s = b.On(s.Name, *s)
}

// HostAddress is that of a node on the bridge.
func HostAddress(name string) string { return "10.77.0." + strings.TrimPrefix(name, "n") }

// DialInside dials from a namespace. A connection belongs to the one that it was
// made in, whoever uses it.
func DialInside(namespace string) Dialer {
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

// Way is traffic from one node to another.
type Way struct{ From, To *Node }

// Drop has the bridge drop what goes these ways, and nothing else.
func (b *Bridge) Drop(t *testing.T, ways ...Way) {
	t.Helper()
	var links []Link
	for _, w := range ways {
		links = append(links, Link{w.From.Name, w.To.Name})
	}
	b.DropLinks(t, links...)
}

// Link is traffic from one host to another.
type Link struct{ From, To string }

// DropLinks is Drop for nodes that are not named after their hosts.
func (b *Bridge) DropLinks(t *testing.T, links ...Link) {
	t.Helper()
	var rules strings.Builder
	rules.WriteString("table bridge cut\ndelete table bridge cut\ntable bridge cut {\nchain forward {\n")
	rules.WriteString("type filter hook forward priority 0\n")
	for _, l := range links {
		fmt.Fprintf(&rules, "iifname %q oifname %q drop\n", l.From, l.To)
	}
	rules.WriteString("}\n}\n")
	Run(t, rules.String(), "ip", "netns", "exec", b.Hub, Find(t, "nft"), "-f", "-")
}

// Between are all ways from one side to another.
func Between(from, to []*Node) (ways []Way) {
	for _, f := range from {
		for _, t := range to {
			ways = append(ways, Way{f, t})
		}
	}
	return ways
}

// PinNeighbors gives the hosts n1 to nN permanent ARP entries for each other. All namespaces
// share one table of learned entries, 1,024 by default, so the kernel drops packets from about
// 32 hosts on. Permanent entries do not count toward that limit.
func (b *Bridge) PinNeighbors(t *testing.T, size int) {
	t.Helper()
	for host := 1; host <= size; host++ {
		var commands strings.Builder
		fmt.Fprintf(&commands, "link set eth0 address 02:00:00:00:00:%02x\n", host)
		for other := 1; other <= size; other++ {
			ip := HostAddress(fmt.Sprint("n", other))
			fmt.Fprintf(&commands, "neighbor replace %s lladdr 02:00:00:00:00:%02x dev eth0 nud permanent\n", ip, other)
		}
		Run(t, commands.String(), "ip", "-n", b.Space(fmt.Sprint("n", host)), "-batch", "-")
	}
}

// Unplug takes hosts off the bridge, so that all packets to and from them are lost.
func (b *Bridge) Unplug(t *testing.T, hosts ...string) {
	t.Helper()
	var commands strings.Builder
	for _, host := range hosts {
		fmt.Fprintf(&commands, "link set %s nomaster\n", host)
	}
	Run(t, commands.String(), "ip", "-n", b.Hub, "-batch", "-")
}

// Firewall replaces the nftables rules for the packets that a host receives.
func (b *Bridge) Firewall(t *testing.T, host string, rules ...string) {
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
	Run(t, script, "ip", "netns", "exec", b.Space(host), Find(t, "nft"), "-f", "-")
}
