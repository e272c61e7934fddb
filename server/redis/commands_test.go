package redis

import (
	"context"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// bubble runs a test on virtual time, with one client of a new server.
func bubble(t *testing.T, o Options, test func(t *testing.T, s *Server, l *pipes, p *peer)) {
	synctest.Test(t, func(t *testing.T) {
		s, l := alone(t, o)
		test(t, s, l, l.dial(t))
	})
}

func TestReplies(t *testing.T) {
	bubble(t, Options{}, func(_ *testing.T, _ *Server, _ *pipes, p *peer) {
		for _, c := range [][2]string{
			{"INCR a; EXPIRE a 60; ping; incr a; ttl a; mget a b", ":1; :1; +PONG; :2; :60; *2 $2 nil"},
			{"increx w ubound 1 ex 9 enx; increx w ubound 1 ex 99 enx; ttl w", "*2 :1 :1; *2 :1 :0; :9"},
			{"set o 9223372036854775800; increx o ubound -100 saturate; get o", "+OK; -ERR applied increment would overflow; $9223372036854775800"},
			{"select 1; get a; incr a; select 0; get a", "+OK; nil; :1; +OK; $2"},
			{"cl.throttle t 15 30 60", "*5 :0 :16 :15 :-1 :2"},
			{"cl.throttle t 15 30 60 9223372036854775807", "*5 :1 :16 :15 :-1 :2"},
			{"cl.throttle t 15 0 60; cl.throttle t 15 1 0", "-Cell error: Store error: Zero rates are not supported; -Cell error: Store error: Zero rates are not supported"},
			{"cl.throttle t 15 x 60", "-Cell error: Store error: Couldn't parse as integer: x"},
			{"multi; incr m; expire m 5; exec", "+OK; +QUEUED; +QUEUED; *2 :1 :1"},
			{"multi; incr m; incr; exec; get m", "+OK; +QUEUED; -ERR wrong number of arguments for 'incr' command; -EXECABORT Transaction discarded because of previous errors.; $1"},
			{"get no; hello 3; get no; reset; get no", "nil; %7 $server $redis $version $8.8.0 $proto :3 $id :1 $mode $standalone $role $master $modules *0; _; +RESET; nil"},
			{"eval return(server.call('incr',KEYS[1])) 1 valkey", ":1"},
			{"client setname x; client getname; config get d*", "+OK; $x; *2 $databases $16"},
			{"command info mget no", "*2 *10 $mget :-2 *1 +readonly :1 :-1 :1 *0 *0 *0 *0 nil"},
			{"info persistence", "$# Persistence\r\nloading:0\r\n"},
			{"\x1b[2J\u202e\xff", "-ERR unknown command ' [2J \ufffd'"},
		} {
			p.expect(c[0], c[1])
		}
	})
}

func TestErrorsNameTheAlternative(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
		for command, want := range map[string]string{
			"FCALL x 0": "EVAL", "xadd k * a b": "XADD is not supported", "rename k other": "redis.single_owner_databases",
			"keys *": "murmurate top", "cluster nodes": "single Redis", "config set a b": "configuration file", "set k 1 ifdeq 0": "IFEQ",
			"cl.throttle k": "Usage", "cl.throttle k 9223372036854775807 1 1": "200 years", "cl.throttle k 1 1 9999999999": "200 years",
		} {
			if got := p.do(command); got[0] != '-' || !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want an error with %q", command, got, want)
			}
		}
		p.expect("exists k", ":0")
	})
}

func TestCountersEnd(t *testing.T) {
	bubble(t, Options{MaxLife: 10 * time.Minute}, func(_ *testing.T, s *Server, _ *pipes, p *peer) {
		p.expect("incr old; ttl old; incr short; pexpire short 1500; set long 1 ex 1000", ":1; :-1; :1; :1; +OK")
		s.SetMaxLife(time.Minute)
		p.expect("incr new", ":1")
		time.Sleep(time.Second)
		p.expect("pttl short", ":500")
		time.Sleep(time.Minute)
		p.expect("mget short new; incr old", "*2 nil nil; :2")
		time.Sleep(9 * time.Minute)
		p.expect("mget old long", "*2 nil $1")
	})
}

// The model stores a theoretical arrival time as redis-cell does, in numbers that cannot overflow.
func TestThrottleFollowsRedisCell(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
		seconds := func(d time.Duration) int64 {
			whole := int64(d / time.Second)
			if d%time.Second >= time.Millisecond {
				whole++
			}
			return whole
		}
		random := rand.New(rand.NewPCG(1, 2))
		var arrival time.Time
		var burst, count, period int64
		var denied int
		for i := range 3000 {
			if i%40 == 0 {
				burst = random.Int64N(12) - 1
				count = 1 + random.Int64N(30)
				period = 1 + random.Int64N(20)
			}
			interval := time.Duration(period) * time.Second / time.Duration(count)
			time.Sleep([]time.Duration{0, 0, 500 * time.Microsecond, interval, time.Duration(random.Int64N(int64(2 * interval)))}[random.IntN(5)])
			quantity := []int64{1, 1, 1, 2, 0, -1, burst + 1, burst + 2}[random.IntN(8)]

			now := time.Now()
			capacity := burst + 1
			if arrival.Before(now) {
				arrival = now
			}
			next := arrival.Add(time.Duration(quantity) * interval)
			limited := 0
			retry := int64(-1)
			if allowAt := next.Add(-time.Duration(capacity) * interval); allowAt.After(now) {
				limited = 1
				denied++
				if quantity <= capacity {
					retry = seconds(allowAt.Sub(now))
				}
			} else {
				arrival = next
			}
			untilFull := max(arrival.Sub(now), 0)
			used := int64((untilFull + interval - 1) / interval)
			p.expect(fmt.Sprint("CL.THROTTLE k ", burst, count, period, quantity),
				fmt.Sprintf("*5 :%d :%d :%d :%d :%d", limited, capacity, max(capacity-used, 0), retry, seconds(untilFull)))
			if t.Failed() {
				return
			}
		}
		if denied < 300 || denied > 2700 {
			t.Errorf("%d of 3000 were denied; the test should see both outcomes", denied)
		}
	})
}

func TestMultiply(t *testing.T) {
	edges := []int64{0, 1, -1, 2, -2, 1<<31 - 1, 1 << 32, -1 << 31, 1<<63 - 1, -1 << 63}
	for _, a := range edges {
		for _, b := range edges {
			want := new(big.Int).Mul(big.NewInt(a), big.NewInt(b))
			got, exact := multiply(a, b)
			if exact != want.IsInt64() || (exact && got != want.Int64()) || big.NewInt(got).Sign() != want.Sign() {
				t.Errorf("multiply(%d, %d) = %d, %t", a, b, got, exact)
			}
		}
	}
}

func TestCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paced := limiter.PerSecond(4).WithBurst(3)
		paced.Algorithm = limiter.LeakyBucket
		policies, err := policy.NewSet(
			policy.Policy{Name: "api", Limits: []limiter.Limit{limiter.PerMinute(30).WithBurst(3)}},
			policy.Policy{Name: "paced", Limits: []limiter.Limit{paced}})
		if err != nil {
			t.Fatal(err)
		}
		node := testnode.Start(t, murmurate.Options{Policies: policies})
		l := newPipes()
		serve(t, node, l, Options{})
		p := l.dial(t)
		p.expect("MURMURATE.CHECK api k", "*6 :0 :3 :2 :-1 :2 :0")
		p.expect("murmurate.check api k 0; get k", "*6 :0 :3 :2 :-1 :2 :0; nil")
		p.expect("murmurate.check api k 3; murmurate.check api k 4", "*6 :1 :3 :2 :2 :2 :0; *6 :1 :3 :2 :-1 :2 :0")
		p.expect("multi; murmurate.check api k 2; exec", "+OK; +QUEUED; *1 *6 :0 :3 :0 :-1 :6 :0")
		if d, _ := node.Allow(t.Context(), "api", "k"); d.Allowed {
			t.Error("the command did not charge the policy's counter")
		}
		if got := p.do("murmurate.check paced k; murmurate.check paced k"); !strings.HasSuffix(got, " :250") {
			t.Errorf("got %s, want a delay of 250 ms", got)
		}
		p.expect("murmurate.check api k -1; murmurate.check api k x", "-ERR cost: must be an integer, 0 or more; -ERR cost: must be an integer, 0 or more")
		p.expect("murmurate.check nonsense k", `-ERR policy: there is no policy "nonsense"`)
		p.expect("murmurate.check api \xff", "-ERR key: must be valid UTF-8")
	})
}

func TestPipelinedChecksKeepTheOrderOfEachKey(t *testing.T) {
	var groups []string
	l := newPipes()
	s := serve(t, testnode.Start(t, murmurate.Options{}), l, Options{})
	s.options.CheckAll = func(_ context.Context, _ []policy.Outcome, rs []policy.Request) []policy.Outcome {
		outcomes := make([]policy.Outcome, len(rs))
		keys := ""
		for i, r := range rs {
			outcomes[i].Decision.Allowed = true
			outcomes[i].Decision.Remaining = r.Cost
			keys += r.Key
		}
		groups = append(groups, keys)
		return outcomes
	}
	p := l.dial(t)
	p.expect("murmurate.check p a 1; incr n; murmurate.check p b 2; murmurate.check p c x; murmurate.check q a 3; murmurate.check p b 4",
		"*6 :0 :0 :1 :-1 :0 :0; :1; *6 :0 :0 :2 :-1 :0 :0; -ERR cost: must be an integer, 0 or more; *6 :0 :0 :3 :-1 :0 :0; *6 :0 :0 :4 :-1 :0 :0")
	// A discarded transaction leaves no check behind.
	p.do("multi; murmurate.check p x;" + strings.Repeat("incr n; expire n 9;", 17) + "exec")
	p.expect("murmurate.check p d 5", "*6 :0 :0 :5 :-1 :0 :0")
	if got := strings.Join(groups, " "); got != "ab ab d" {
		t.Errorf("got the groups %q", got)
	}
}

func TestLongTransactions(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
		last := func(commands string) string {
			replies := p.do(commands)
			return replies[strings.LastIndex(replies, "+QUEUED; ")+len("+QUEUED; "):]
		}
		want := "*202"
		for i := range 100 {
			want += fmt.Sprintf(" :%d :%d", i+1, -2*(i+1))
		}
		if got := last("multi;" + strings.Repeat("incr a; decrby b 2;", 100) + "expire a 9; decr a; exec"); got != want+" :1 :99" {
			t.Errorf("increments: got %s", got)
		}
		got := last("incr before; multi; select 1;" + strings.Repeat("incr a; expire a 9;", 17) + "exec; get a; select 1; get a")
		if want := "-" + string(discarded(errNotAtomic)) + "; $99; +OK; nil"; got != want {
			t.Errorf("34 commands on a key: got %s, want %s", got, want)
		}
		many := "del" + strings.Repeat(" k", 4000) + ";"
		if got, want := last("multi;"+strings.Repeat(many, 26)+"exec"), "-"+string(errQueueFull)+"; -EXECABORT"; !strings.HasPrefix(got, want) {
			t.Errorf("104,000 operations: got %s, want %s", got, want)
		}
	})
}

func TestAuthentication(t *testing.T) {
	const noAuth, wrong = "-NOAUTH Authentication required.", "-WRONGPASS invalid username-password pair or user is disabled."
	bubble(t, Options{Tokens: access.ShortForms([]string{"admin"}, []string{"check"})}, func(t *testing.T, s *Server, l *pipes, p *peer) {
		p.expect("incr k; ping; multi; auth no; hello 3 auth default no; get k", strings.Join([]string{noAuth, noAuth, noAuth, wrong, wrong, noAuth}, "; "))
		p.write("hello 3\r\nauth ''\r\n")
		p.expectNext("-NOAUTH HELLO", wrong)
		p.expect("auth check; incr k; auth no; incr k; reset; incr k; auth anyone check", "+OK; :1; "+wrong+"; :2; +RESET; "+noAuth+"; +OK")
		admin := l.dial(t)
		admin.write("hello 3 auth default admin\r\n")
		admin.expectNext("%7")

		p.expect("multi; incr k", "+OK; +QUEUED")
		s.SetTokens(access.ShortForms([]string{"admin"}, []string{"new"}))
		p.expect("exec; incr k; auth new; get k", "-EXECABORT Transaction discarded because of: "+noAuth[1:]+"; "+noAuth+"; +OK; $2")

		silent := l.dial(t)
		time.Sleep(authTimeout)
		silent.expectNext("-NOAUTH Timed out", "EOF")
		time.Sleep(time.Minute)
		admin.expect("incr k", ":3")
		p.expect("incr k", ":4")

		s.SetTokens(access.ShortForms([]string{"admin"}, nil))
		l.dial(t).expect("incr k; auth admin", ":5; +OK")
	})
}

// decisions counts what a node reports.
type decisions struct {
	murmurate.Observer
	mu   sync.Mutex
	seen map[string]int
}

func (d *decisions) add(what string, n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n > 0 {
		d.seen[what] += n
	}
}

func (d *decisions) Decision(label, outcome string, _ limiter.Source) { d.add(label+" "+outcome, 1) }
func (d *decisions) Denied(_, limit string)                           { d.add("denied by "+limit, 1) }

func TestReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &decisions{seen: map[string]int{}}
		l := newPipes()
		serve(t, testnode.Start(t, murmurate.Options{Observer: d}), l, Options{Hooks: Hooks{
			Request: func() { d.add("requests", 1) },
			Commands: func(name, n, failed int) {
				d.add(CommandNames()[name], n)
				d.add(CommandNames()[name]+" failed", failed)
			},
		}})
		p := l.dial(t)
		p.do("ping")
		p.do("client maint_notifications on; client tracking on; command docs; evalsha " + strings.Repeat("0", shaLength) + " 0")
		p.do("incr a; incr a; incr; increx a ubound 2; get a; cl.throttle t 0 1 1; cl.throttle t 0 1 1; fcall; multi; incr a; exec")
		want := map[string]int{
			"requests": 2, "ping": 1, "incr": 4, "incr failed": 1, "increx": 1, "get": 1, "cl.throttle": 2, "multi": 1, "exec": 1,
			"client": 2, "client failed": 1, "command": 1, "evalsha": 1,
			"unknown": 1, "unknown failed": 1, "denied by increx": 1, "denied by cl.throttle": 1,
			counterLabel + " allowed": 3, counterLabel + " denied": 1, throttleLabel + " allowed": 1, throttleLabel + " denied": 1,
		}
		if !maps.Equal(d.seen, want) {
			t.Errorf("got %v\nwant %v", d.seen, want)
		}
	})
}

func TestEveryCommandIsDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/redis.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range CommandNames()[1:] {
		name = "`" + strings.ToUpper(name)
		if !strings.Contains(string(page), name+"`") && !strings.Contains(string(page), name+" ") {
			t.Errorf("docs/reference/redis.md lacks %s`", name)
		}
	}
}

func TestKeysWithoutAnExpiryAreKept(t *testing.T) {
	t.Parallel()
	bubble(t, Options{MaxLife: time.Hour}, func(_ *testing.T, s *Server, _ *pipes, p *peer) {
		p.do("set a 1; set b text")
		s.SetMaxLife(0)
		p.do("mget a b; set c 1; set d text")
		time.Sleep(testkit.Pick(t, 2*time.Hour, 26*time.Hour))
		p.expect("mget a b c d; ttl c; ttl d", "*4 $1 $text $1 $text; :-1; :-1")

		s.SetMaxLife(time.Minute)
		p.expect("exists a b c d", ":4")
		time.Sleep(2 * time.Minute)
		p.expect("exists a b c d", ":0")
	})
}

func TestInfoMemory(t *testing.T) {
	want := regexp.MustCompile(`^\$# Memory\r\nused_memory:[1-9]\d+\r\n.*\nmaxmemory:\d{1,13}\r\n.*\nmaxmemory_policy:noeviction\r\n$`)
	bubble(t, Options{}, func(t *testing.T, _ *Server, _ *pipes, p *peer) {
		if got := p.do("info memory"); !want.MatchString(got) {
			t.Errorf("got %q", got)
		}
	})
}
