package redis

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	osexec "os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/testnode"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/testcluster"
)

var (
	seeds     = flag.Int("seeds", 15, "how many random command sequences to compare with Redis")
	firstSeed = flag.Int("seed", 1, "the first of them")
)

// startRedis returns the address of a Redis 8.8 without persistence.
func startRedis(t *testing.T) string {
	version, _ := osexec.Command("redis-server", "--version").Output()
	if !strings.Contains(string(version), " v=8.8.") {
		if os.Getenv("CI") == "true" {
			t.Fatalf("redis-server 8.8 is not on PATH; found %q", version)
		}
		t.Skip("redis-server 8.8 is not on PATH")
	}
	address := testkit.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	cmd := osexec.Command("redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "", "--appendonly", "no", "--dir", t.TempDir())
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	testkit.Eventually(t, "Redis to listen", func() bool {
		c, err := net.Dial("tcp", address)
		if err == nil {
			c.Close()
		}
		return err == nil
	})
	return address
}

// startCluster returns the addresses of three nodes that agree on their members.
func startCluster(t *testing.T) (addresses []string) {
	c := testcluster.New(t, testcluster.Options{})
	for _, name := range []string{"a", "b", "c"} {
		l := testkit.Listen(t)
		serve(t, c.Start(name, testcluster.NodeOptions{}).Node, l, Options{})
		addresses = append(addresses, l.Addr().String())
	}
	c.Await(patience, "the nodes agree", func() bool { return c.Agree() && c.Connected() })
	return addresses
}

// generator makes random commands. Any two expiries that it gives are the same instant or
// hours apart, so that the replies do not depend on how fast the test runs.
type generator struct {
	*rand.Rand
	prefix string
	hours  int64
	epoch  int64 // Unix s
	// values adds scripts and values other than integers. tagged says that all keys have one tag.
	values, tagged bool
}

var keyNames = []string{"a", "a", "b", "c", "\x00\xff\r\n"}

func (g *generator) pick(list ...string) string { return list[g.IntN(len(list))] }
func (g *generator) key() string                { return g.prefix + g.pick(keyNames...) }

func (g *generator) integer() string {
	if g.IntN(6) == 0 {
		return g.pick("9223372036854775807", "9223372036854775800", "-9223372036854775808", "-9223372036854775800", "4611686018427387904")
	}
	return strconv.Itoa(g.IntN(30) - 8)
}

func (g *generator) number() string {
	if g.IntN(15) == 0 {
		return g.pick("", "x", "1.5", "+1", "01", "-0", " 1", "9223372036854775808", "-9223372036854775809", "1e3")
	}
	return g.integer()
}

// time returns an argument for the option EX, PX, EXAT or PXAT.
func (g *generator) time(option string) string {
	if g.IntN(6) == 0 {
		if strings.HasSuffix(option, "at") {
			return g.pick("0", "-1", "1", "1", "x", "9223372036854775808", "-9223372036854775808")
		}
		return g.pick("0", "-1", "x", "1.5", "9223372036854775807", "-9223372036854775808")
	}
	g.hours = (g.hours + 7919) % 100_003 // never repeats within a sequence
	seconds := (g.hours + 1) * 2 * 3600
	if strings.HasSuffix(option, "at") {
		seconds = g.epoch + (g.Int64N(4)*50_000+1)*3600
	}
	if option[0] == 'p' {
		seconds *= 1000
	}
	return strconv.FormatInt(seconds, 10)
}

// options returns up to most options. A name that ends in = takes a number.
func (g *generator) options(most int, names ...string) (args []string) {
	for range g.IntN(most + 1) {
		switch name := g.pick(names...); {
		case name == "expiry":
			name = g.pick("ex", "ex", "px", "exat", "pxat")
			args = append(args, name, g.time(name))
		case strings.HasSuffix(name, "="):
			args = append(args, strings.TrimSuffix(name, "="), g.number())
		default:
			args = append(args, name)
		}
	}
	return args
}

func (g *generator) command() []string {
	args := g.wellFormed()
	if g.values && g.IntN(5) == 0 {
		return g.script()
	}
	if g.values && g.IntN(2) == 0 {
		args = g.onValue()
	}
	switch g.IntN(40) {
	case 0:
		args = args[:max(len(args)-1, 1)]
	case 1:
		args = append(args, "nonsense")
	case 2, 3, 4:
		args[0] = strings.ToUpper(args[0])
	}
	return args
}

func (g *generator) wellFormed() []string {
	switch key := g.key(); g.IntN(20) {
	case 0, 1:
		return []string{g.pick("incr", "decr"), key}
	case 2, 3:
		return []string{g.pick("incrby", "decrby"), key, g.number()}
	case 4, 5, 6, 7, 8:
		return append([]string{"increx", key}, g.options(4, "byint=", "BYINT=", "ubound=", "UBOUND=", "lbound=", "saturate", "SATURATE", "expiry", "expiry", "enx", "persist")...)
	case 9, 10:
		unit := g.pick("ex", "px", "exat", "pxat")
		name := map[string]string{"ex": "expire", "px": "pexpire", "exat": "expireat", "pxat": "pexpireat"}[unit]
		return append([]string{name, key, g.time(unit)}, g.options(2, "nx", "XX", "gt", "lt")...)
	case 11, 12:
		return []string{g.pick("ttl", "pttl"), key}
	case 13:
		return []string{g.pick("get", "get", "type", "persist", "getdel"), key}
	case 14:
		return []string{g.pick("mget", "mget", "exists", "del", "unlink"), key, g.key(), g.key()}[:2+g.IntN(3)]
	case 15, 16:
		return append([]string{"set", key, g.integer()}, g.options(3, "nx", "xx", "GET", "keepttl", "expiry", "expiry")...)
	case 17:
		return [][]string{
			{"setex", key, g.time("ex"), g.integer()}, {"psetex", key, g.time("px"), g.integer()},
			{"setnx", key, g.integer()}, {"getset", key, g.integer()},
		}[g.IntN(4)]
	case 18:
		return append([]string{"getex", key}, g.options(2, "persist", "expiry")...)
	}
	// AUTH is left out: Redis 8.8.0 without a password does not reply if it names an unknown user.
	return strings.Fields(g.pick("ping", "ping a", "echo a", "unwatch", "nonsense", "nonsense a b", "select 16", "select x",
		"select 99999999999", "hello 4", "hello x", "hello 2 no sense", "get", "incr a b"))
}

// pipeline returns commands that leave no transaction open.
func (g *generator) pipeline() (commands [][]string) {
	for range 1 + g.IntN(3)*g.IntN(4) {
		switch g.IntN(25) {
		case 0:
			commands = append(commands, []string{g.pick("exec", "discard")})
		case 1, 2, 3, 4:
			commands = append(commands, []string{"multi"})
			for range g.IntN(6) {
				commands = append(commands, g.command())
			}
			if g.IntN(10) == 0 {
				commands = append(commands, strings.Fields(g.pick("multi", "discard a", "exec a")))
			}
			commands = append(commands, []string{g.pick("exec", "exec", "exec", "exec", "discard")})
		default:
			commands = append(commands, g.command())
		}
	}
	return commands
}

// serverDetails are the parts of HELLO's reply that differ between two Redis servers too.
var serverDetails = regexp.MustCompile(`\$id :\d+|\$modules (\*0|\*1 .*?\$args \*0)`)

func repliesInMilliseconds(name string) bool {
	return strings.EqualFold(name, "pttl") || strings.EqualFold(name, "pexpiretime")
}

// sameReply allows the integers of a reply to differ by tolerance if they are times to live. The
// generator's counters are below 1,000 or far beyond its expiries, which are over an hour.
func sameReply(got, want string, tolerance int64) bool {
	got = serverDetails.ReplaceAllString(got, "")
	want = serverDetails.ReplaceAllString(want, "")
	return slices.EqualFunc(strings.Split(got, " "), strings.Split(want, " "), func(got, want string) bool {
		if !strings.HasPrefix(got, ":") || !strings.HasPrefix(want, ":") {
			return got == want
		}
		g, _ := strconv.ParseInt(got[1:], 10, 64)
		w, _ := strconv.ParseInt(want[1:], 10, 64)
		return g == w || (min(g, w) > 1000 && max(g, w) < keyspace.MaxExpiry && max(g-w, w-g) <= tolerance)
	})
}

func TestSameRepliesAsRedis(t *testing.T) {
	t.Parallel()
	redis := startRedis(t)
	nodes := startCluster(t)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compare(t, seed, redis, nodes) })
	}
}

func compare(t *testing.T, seed int, redis string, nodes []string) {
	began := time.Now()
	g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), prefix: fmt.Sprint(seed, ":"), epoch: began.Unix()}
	g.values = seed%3 != 0
	g.tagged = seed%3 == 1
	if g.tagged {
		g.prefix = "{" + g.prefix + "}"
	}
	var peers []*peer // Redis is the first
	for _, address := range append([]string{redis}, nodes...) {
		peers = append(peers, dial(t, address))
	}
	var history []string
	for step := range 150 {
		if step%30 == 0 {
			setup := fmt.Sprintf("hello %d; select %d", 2+g.IntN(2), g.IntN(2))
			for _, p := range peers {
				if reply := p.do(setup); !strings.Contains(reply, "$proto") || !strings.HasSuffix(reply, "+OK") {
					t.Fatalf("%s: %s", setup, reply)
				}
			}
		}
		commands := g.pipeline()
		node := peers[1+g.IntN(len(nodes))]
		text := ""
		unit := time.Second
		for _, args := range commands {
			text += encode(args...)
			if slices.ContainsFunc(args, repliesInMilliseconds) {
				unit = time.Millisecond
			}
		}
		peers[0].write(text)
		node.write(text)
		for _, args := range commands {
			got := node.read()
			want := peers[0].read()
			history = append(history, fmt.Sprintf("%q: %s", args, want))
			if !sameReply(got, want, int64(time.Since(began)/unit)+1) {
				t.Fatalf("got %s; Redis says:\n%s", got, strings.Join(history[max(len(history)-20, 0):], "\n"))
			}
		}
	}
}

func TestInlineCommandsAsInRedis(t *testing.T) {
	t.Parallel()
	redis := startRedis(t)
	l := testkit.Listen(t)
	serve(t, testnode.Start(t, murmurate.Options{}), l, Options{})
	for _, input := range []string{
		"PING\n", "\r\n  \r\n*0\r\n*-1\r\nping\r\n", "echo\ta  \r\n", `echo a"b c"` + "\r\n", `echo "\x41\n\q\xZ1\""` + "\n",
		`echo 'a\'b\n'` + "\n", `echo ""` + "\n", `echo "a` + "\n", `echo "a"b` + "\n", `echo 'a'b` + "\n", `echo "a\` + "\n",
		"*a\r\n", "*1\r\nx\r\n", "*1\r\n$a\r\n", "*1\r\n$-1\r\n", "*01\r\n", "POST / HTTP/1.1\r\n", "host: a\r\n",
		"client getname\r\n", "client setname\r\n", "client setname 'a b'\r\n", "client setinfo a b\r\n", "client setinfo LIB-VER 'a b'\r\n",
		"client maint_notifications on\r\n", "config get save\r\n", "config get\r\n", "role\r\n", "auth a\r\n", "quit\r\n", "reset\r\n", "info cluster\r\n",
	} {
		ours := dial(t, l.Addr().String())
		theirs := dial(t, redis)
		ours.write(input)
		theirs.write(input)
		if got, want := ours.read(), theirs.read(); got != want {
			t.Errorf("%q: got %q, Redis says %q", input, got, want)
		}
	}
}

// Each transaction adds 1 and takes it back, with more keys in between than a round holds.
func TestTransactionsAreAtomicForEachKey(t *testing.T) {
	t.Parallel()
	commands := "multi; incr shared;"
	for i := range 150 {
		commands += fmt.Sprintf("get other%d;", i)
	}
	text, n := pipeline(commands + "decr shared; exec")
	var peers []*peer
	for _, address := range startCluster(t) {
		peers = append(peers, dial(t, address))
	}
	const rounds = 20
	for range rounds {
		for _, p := range peers {
			p.write(text)
		}
	}
	for _, p := range peers {
		for range rounds {
			if got := p.replies(n)[n-1]; got != "*152 :1 "+strings.Repeat("nil ", 150)+":0" {
				t.Fatalf("another client's command came in between: %s", got)
			}
		}
	}
}
