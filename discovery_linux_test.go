package murmurate_test

import (
	"context"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	fleetSecret = "the secret of a test fleet"
	fleetName   = "api.test."
	fleetSRV    = "_gossip._tcp." + fleetName
)

func TestJoinBySRVOnIPv6Only(t *testing.T) {
	onHost(t, "fd00:1::1/64 fd00:2::1/64", func() {
		first := startReady(t, murmurate.Options{Gossip: "[fd00:2::1]:9000", Peer: "[fd00:2::1]:9001", Secret: fleetSecret})
		serveDNS(t, mockDNS{addresses: "fd00:2::1", port: 9000})
		second := startReady(t, murmurate.Options{Join: []string{fleetSRV}, Secret: fleetSecret})
		if got := second.GossipAddr().String(); got != "[fd00:2::1]:7381" {
			t.Errorf("the node advertises %s", got)
		}
		checkKeys(t, first, true)
		checkKeys(t, second, false)
	})
}

func TestNodeFindsItsAddress(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, c := range map[string]struct {
		host string
		dns  mockDNS
		want string
	}{
		"first_instance":   {"fd00:1::1/64", mockDNS{}, "[fd00:1::1]:7381"},
		"route_to_seed":    {"10.1.0.1/24 10.2.0.1/24", mockDNS{addresses: "10.2.0.9"}, "10.2.0.1:7381"},
		"late_IPv6_seed":   {"10.1.0.1/24 fd00:1::1/64 fd00:2::1/64", mockDNS{addresses: "fd00:2::9", delay: time.Second}, "[fd00:2::1]:7381"},
		"listed_address":   {"10.1.0.1/24 10.1.0.7/24", mockDNS{addresses: "10.1.0.2 10.1.0.7"}, "10.1.0.7:7381"},
		"dual_stack":       {"10.1.0.1/24 fd00:1::1/64", mockDNS{addresses: "fd00:1::1 10.1.0.1"}, "10.1.0.1:7381"},
		"name_of_loopback": {"", mockDNS{addresses: "127.0.0.1"}, "127.0.0.1:7381"},
	} {
		t.Run(name, func(t *testing.T) {
			onHost(t, c.host, func() {
				serveDNS(t, c.dns)
				began := time.Now()
				node := startDaily(t, murmurate.Options{Join: []string{fleetName}, Secret: fleetSecret})
				if got := node.GossipAddr().String(); got != c.want {
					t.Errorf("the node advertises %s, want %s", got, c.want)
				}
				if waited := time.Since(began); waited < 3*time.Second {
					t.Errorf("the node served alone after %v, as if a seed had answered", waited)
				}
				checkKeys(t, node, true)

				own := netip.MustParseAddrPort(c.want).Addr().String()
				if strings.Contains(c.dns.addresses, own) {
					testkit.Eventually(t, "the listed node is ready", func() bool { return node.Readiness().Ready })
				} else if node.Readiness().Ready {
					t.Error("the node is ready, although DNS lists neither it nor a running node")
				}
			})
		})
	}
}

func TestNodeDoesNotGuessItsAddress(t *testing.T) {
	onHost(t, "10.1.0.1/24 10.2.0.1/24", func() {
		_, err := murmurate.Start(t.Context(), murmurate.Options{Join: []string{"10.3.0.1"}, Secret: fleetSecret})
		const want = "several addresses, [10.1.0.1 10.2.0.1], and no route to [10.3.0.1]; set Options.Advertise or cluster.advertise"
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	})
}

// onHost runs body in a child process, whose network namespace has the given addresses and
// no connection to any other.
func onHost(t *testing.T, prefixes string, body func()) {
	t.Helper()
	t.Parallel()
	const marker = "TEST_IN_NAMESPACE"
	if os.Getenv(marker) == t.Name() {
		body()
		return
	}
	isolated := func(script string, args ...string) *exec.Cmd {
		return exec.Command("unshare", append([]string{"--map-root-user", "--net", "sh", "-ec", script, "sh"}, args...)...)
	}
	setup := "ip link set lo up; ip link add eth0 type veth peer name eth1; ip link set eth0 up; ip link set eth1 up\n"
	for prefix := range strings.FieldsSeq(prefixes) {
		setup += "ip address add " + prefix + " dev eth0 nodad\n"
	}
	out, err := isolated(setup).CombinedOutput()
	if err != nil && os.Getenv("CI") != "true" {
		t.Skipf("needs unshare, ip and network namespaces: %v: %s", err, out)
	}
	child := isolated(setup+`exec "$@"`, os.Args[0], "-test.v", "-test.timeout=2m", "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), marker+"="+t.Name())
	out, err = child.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("%v\n%s", err, out)
	}
}

// mockDNS holds the addresses of fleetName and the port of fleetSRV. They are published after delay.
type mockDNS struct {
	addresses string
	port      uint16
	delay     time.Duration
}

// serveDNS starts a DNS server on loopback, and sends all queries of the process to it.
func serveDNS(t *testing.T, dns mockDNS) {
	conn := testkit.Value(net.ListenPacket("udp", "[::1]:0"))
	t.Cleanup(func() { conn.Close() })
	net.DefaultResolver.PreferGo = true
	net.DefaultResolver.Dial = func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", conn.LocalAddr().String())
	}
	started := time.Now()
	go func() {
		packet := make([]byte, 1500)
		for {
			size, from, err := conn.ReadFrom(packet)
			if err != nil {
				return
			}
			var message dnsmessage.Message
			if message.Unpack(packet[:size]) != nil {
				continue
			}
			message.Response = true
			message.Authoritative = true
			if time.Since(started) >= dns.delay {
				message.Answers = dns.answer(message.Questions[0])
			}
			conn.WriteTo(testkit.Value(message.Pack()), from)
		}
	}()
}

func (dns mockDNS) answer(q dnsmessage.Question) []dnsmessage.Resource {
	var answers []dnsmessage.Resource
	add := func(name string, kind dnsmessage.Type, body dnsmessage.ResourceBody) {
		if q.Name.String() == name && q.Type == kind {
			answers = append(answers, dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}, Body: body})
		}
	}
	add(fleetSRV, dnsmessage.TypeSRV, &dnsmessage.SRVResource{Target: dnsmessage.MustNewName(fleetName), Port: dns.port})
	for address := range strings.FieldsSeq(dns.addresses) {
		ip := netip.MustParseAddr(address)
		if ip.Is4() {
			add(fleetName, dnsmessage.TypeA, &dnsmessage.AResource{A: ip.As4()})
		} else {
			add(fleetName, dnsmessage.TypeAAAA, &dnsmessage.AAAAResource{AAAA: ip.As16()})
		}
	}
	return answers
}
