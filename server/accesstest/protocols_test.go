package accesstest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	descriptor "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	reflection "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server/redis"
	"github.com/murmurate/murmurate/server/redis/datatype"
)

// clientCalls returns the calls of the Go client's protocol that use op on what a team has.
func (c *cluster) clientCalls(op wire.Op, team string) []wire.Call {
	named := func(name string) policy.Request { return policy.Request{Policy: team + name, Key: "ann"} }
	inline := policy.Request{Key: "ann", Limit: &limiter.Limit{Name: team + "-route", Algorithm: limiter.SlidingLog, Count: 1000, Period: time.Hour}}
	switch op {
	case wire.Check:
		return []wire.Call{{Request: named("-plan")}, {Request: named("-api"), Reserve: true}, {Request: inline}}
	case wire.Acquire:
		return []wire.Call{{Request: named("-slots")}}
	case wire.Admit:
		return []wire.Call{{Request: named("-slots")}, {Request: named("-api")}, {Request: inline}}
	case wire.Settle:
		return []wire.Call{{Token: c.receipt(team), Request: policy.Request{Cost: 5}}}
	case wire.SettleUsage:
		return []wire.Call{{Token: c.receipt(team), Model: "small", Request: policy.Request{Costs: &policy.Costs{"total": 5}}}}
	case wire.Renew, wire.Release:
		return []wire.Call{{Token: c.lease(team)}}
	case wire.ReportDenials:
		report := named("-api")
		report.CachedDenials = &policy.CachedDenials{Count: 3, DeniedBy: []string{team + "-api"}}
		return []wire.Call{{Request: report}}
	case wire.Pause:
		return []wire.Call{{Request: policy.Request{Policy: team + "-api", Key: "paused", TTL: time.Minute}}}
	}
	c.t.Errorf("operation %d of the Go client has no rule: add its calls to this test", op)
	return nil
}

// clientOps returns the operations that a node decodes.
func clientOps() (ops []wire.Op) {
	const firstFlag = 0x10
	for op := range wire.Op(firstFlag) {
		if new(wire.Call).Decode((&wire.Call{Op: op, Token: "t"}).Encode()) == nil {
			ops = append(ops, op)
		}
	}
	return ops
}

func TestGoClientFollowsTheRules(t *testing.T) {
	t.Parallel()
	c := start(t)
	if ops := clientOps(); !slices.Contains(ops, wire.Check) || !slices.Contains(ops, wire.SettleUsage) {
		t.Fatalf("found only the operations %v", ops)
	}
	for _, who := range callers() {
		for _, team := range []string{own, other} {
			for _, op := range clientOps() {
				for _, call := range c.clientCalls(op, team) {
					call.Op = op
					c.tryClientCall(who, team, "POST /v1/check/batch", checkers, &call)
				}
			}
			target := policy.Request{Policy: team + "-plan", Key: "ann", Costs: &policy.Costs{"total": 1}}
			c.tryClientCall(who, team, "POST /v1/adjust", checkers, &wire.Call{Op: wire.Check, Request: target})
			target.Costs = nil
			c.tryClientCall(who, team, "POST /v1/erase", admins, &wire.Call{Op: wire.Check, Request: target})
			inline := c.clientCalls(wire.Check, team)[2]
			inline.Op = wire.Check
			c.tryClientCall(who, team, "POST /v1/reset", helpers, &inline)
		}
		outline := c.call(who, "GET /v1/policies", "", "Accept", wire.MediaType)
		c.expectNoLeak(who, "the outline", outline.Body.String())
	}
}

func (c *cluster) tryClientCall(who caller, team, request, roles string, call *wire.Call) {
	c.t.Helper()
	what := fmt.Sprintf("%s, operation %d about %s", request, call.Op, team)
	c.confined(who, what, func() {
		w := c.call(who, request, string(wire.EncodeBatch([][]byte{call.Encode()})), "Content-Type", wire.MediaType)
		c.expectNoLeak(who, what, w.Body.String())
		var err error
		if w.Code != http.StatusOK {
			err = fmt.Errorf("status %d: %s", w.Code, w.Body)
		} else if w.Header().Get("Content-Type") == wire.MediaType {
			var answer wire.Answer
			var reply wire.Reply
			testkit.Must(c.t, answer.Decode(w.Body.Bytes()))
			testkit.Must(c.t, reply.Decode(answer.Replies[0]))
			err = reply.Err
		}
		if permitted := who.isAmong(roles) && (!who.scoped || team == own); permitted != (err == nil) {
			c.t.Errorf("%s by %s: permitted is %v, but the error is %v", what, who, permitted, err)
		}
	})
}

func TestEnvoyFollowsTheRules(t *testing.T) {
	t.Parallel()
	c := start(t)
	conn, err := grpc.NewClient(c.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	testkit.Must(t, err)
	defer conn.Close()

	charged := make(map[string]uint32)
	for _, who := range callers() {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+who.token())
		for _, domain := range []string{own, other, absent} {
			response, err := rls.NewRateLimitServiceClient(conn).ShouldRateLimit(ctx, &rls.RateLimitRequest{
				Domain:      domain,
				Descriptors: []*descriptor.RateLimitDescriptor{{Entries: []*descriptor.RateLimitDescriptor_Entry{{Key: "user", Value: "ann"}}}},
			})
			want := codes.OK
			if who.role == "none" {
				want = codes.Unauthenticated
			} else if !who.isAmong(checkers) || (who.scoped && domain != own) {
				want = codes.PermissionDenied
			}
			if status.Code(err) != want {
				t.Errorf("%s by %s: got %v, want %v", domain, who, err, want)
			}
			if err == nil && domain != absent {
				charged[domain]++
				if left := response.GetStatuses()[0].GetLimitRemaining(); left != 1000-charged[domain] {
					t.Errorf("%s has %d left after %d calls, so a refused one was charged", domain, left, charged[domain])
				}
			}
		}
	}
	for _, request := range []string{"GET /metrics", "GET /v1/top", "GET /ui/api/activity"} {
		who := caller{"read", true}
		c.expectNoLeak(who, request, c.call(who, request, "").Body.String())
	}

	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+root.token())
	stream, err := reflection.NewServerReflectionClient(conn).ServerReflectionInfo(ctx)
	testkit.Must(t, err)
	testkit.Must(t, stream.Send(&reflection.ServerReflectionRequest{MessageRequest: &reflection.ServerReflectionRequest_ListServices{}}))
	listed, err := stream.Recv()
	testkit.Must(t, errors.Join(err, stream.CloseSend()))
	for _, s := range listed.GetListServicesResponse().GetService() {
		isGeneric := strings.HasPrefix(s.GetName(), "grpc.health.") || strings.HasPrefix(s.GetName(), "grpc.reflection.")
		if !isGeneric && s.GetName() != rls.RateLimitService_ServiceDesc.ServiceName {
			t.Errorf("the gRPC service %s has no rule: add it to this test", s.GetName())
		}
	}
}

// redisRules has the commands that each set of roles may send. KEY stands for a key of a team, and OWN for
// one that the scope has. The arguments need to be valid only in number.
var redisRules = map[string][]string{
	anybody: {"auth TOKEN", "hello 2 auth user TOKEN", "reset", "quit"},
	viewers: {
		"get KEY", "mget OWN KEY", "exists OWN KEY", "type KEY", "ttl KEY", "pttl KEY", "expiretime KEY", "pexpiretime KEY", "watch OWN KEY",
		"eval_ro return(1) 2 OWN KEY", "evalsha_ro 0 2 OWN KEY", "script load return(1)", "script exists 0",
		"multi", "exec", "discard", "unwatch", "select 1", "ping", "echo x", "client id", "time", "role", "info", "config get save",
		"command count", "cluster keyslot x", "readonly", "readwrite",
	},
	checkers: {
		"incr KEY", "incrby KEY 1", "decr KEY", "decrby KEY 1", "increx KEY", "cl.throttle KEY 1 1 1", "murmurate.check TEAM-plan ann",
		"del OWN KEY", "unlink OWN KEY", "getdel KEY", "set KEY 1", "setnx KEY 1", "setex KEY 60 1", "psetex KEY 60000 1", "getset KEY 1",
		"mset OWN 1 KEY 1", "delex KEY", "rename OWN KEY", "rename KEY OWN", "renamenx OWN KEY", "renamenx KEY OWN",
		"expire KEY 60", "pexpire KEY 60", "expireat KEY 1", "pexpireat KEY 1", "persist KEY", "getex KEY",
		"eval return(1) 2 OWN KEY", "evalsha 0 2 OWN KEY",
		"flushdb", "flushall", "script flush",
	},
}

type redisRule struct{ command, roles string }

func allRedisRules() (all []redisRule) {
	for roles, commands := range redisRules {
		for _, command := range commands {
			all = append(all, redisRule{command, roles})
		}
	}
	for _, d := range datatype.Commands { // each has one key
		r := redisRule{d.Name + " KEY" + strings.Repeat(" 1", max(d.Arity, -d.Arity)-2), viewers}
		if d.Writes {
			r.roles = checkers
		}
		all = append(all, r)
	}
	return all
}

type redisClient struct {
	net.Conn
	replies *bufio.Reader
	t       *testing.T
}

func (c *cluster) dialRedis(who caller) *redisClient {
	conn, err := net.Dial("tcp", c.RedisAddr())
	testkit.Must(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	testkit.Must(c.t, conn.SetDeadline(time.Now().Add(testkit.Timeout)))
	client := &redisClient{conn, bufio.NewReader(conn), c.t}
	client.do("auth " + who.token())
	return client
}

// do returns the reply to an inline command. That of an array is only its length.
func (c *redisClient) do(command string) string {
	c.t.Helper()
	_, err := io.WriteString(c, command+"\r\n")
	testkit.Must(c.t, err)
	return c.read()
}

func (c *redisClient) read() string {
	line, err := c.replies.ReadString('\n')
	testkit.Must(c.t, err)
	line = strings.TrimSpace(line)
	switch n, _ := strconv.Atoi(line[1:]); {
	case line[0] == '*':
		for range n {
			c.read()
		}
	case line[0] == '$' && n >= 0:
		text := make([]byte, n+len("\r\n"))
		_, err := io.ReadFull(c.replies, text)
		testkit.Must(c.t, err)
		return string(text[:n])
	}
	return line
}

func TestEveryRedisCommandHasARule(t *testing.T) {
	t.Parallel()
	all := allRedisRules()
	for _, name := range redis.CommandNames()[1:] {
		if !slices.ContainsFunc(all, func(r redisRule) bool { return strings.Fields(r.command)[0] == name }) {
			t.Errorf("%s has no rule: say in this test who may send it, and where its keys are", name)
		}
	}
}

func TestRedisFollowsTheRules(t *testing.T) {
	t.Parallel()
	c := start(t)
	for _, who := range callers() {
		admin := c.dialRedis(root)
		admin.do("set zebra:k 77")
		for _, r := range allRedisRules() {
			for _, team := range []string{own, other} {
				namesTeam := strings.Contains(r.command, "KEY") || strings.Contains(r.command, "TEAM")
				command := strings.NewReplacer("KEY", team+":k", "OWN", "shop:own", "TEAM", team, "TOKEN", who.token()).Replace(r.command)
				want := ""
				if who.role == "none" && r.roles != anybody {
					want = "NOAUTH"
				} else if !who.isAmong(r.roles) || (who.scoped && ((namesTeam && team != own) || strings.Contains(command, "flush"))) {
					want = "NOPERM"
				}

				client := c.dialRedis(who)
				got := client.do(command)
				client.Close()
				isRefusal := strings.Contains(got, "NOAUTH") || strings.Contains(got, "NOPERM")
				if !strings.Contains(got, want) || (want == "" && isRefusal) || strings.Contains(got, "wrong number") {
					t.Errorf("%s by %s: got %s, want %q", command, who, got, want)
				}
			}
		}
		if got := admin.do("get zebra:k"); (who.scoped || !who.isAmong(checkers)) && got != "77" {
			t.Errorf("%s has changed the other team's key to %s", who, got)
		}
	}
}

func TestScriptsAndTransactionsStayInTheScope(t *testing.T) {
	t.Parallel()
	c := start(t)
	admin := c.dialRedis(root)
	admin.do("set zebra:k 77")
	shop := c.dialRedis(caller{"check", true})
	reader := c.dialRedis(caller{role: "read"})
	for _, step := range []struct {
		client        *redisClient
		command, want string
	}{
		{shop, `eval "return redis.call('incr', KEYS[1])" 1 shop:k`, ":1"},
		{shop, `eval "return redis.call('incr', ARGV[1])" 1 shop:k zebra:k`, "-ERR"},
		{shop, `eval "return redis.call('flushall')" 0`, "-ERR"},
		{shop, `eval "return redis.call('murmurate.check', 'zebra-plan', 'ann')" 0`, "-ERR"},
		{shop, "keys *", "-ERR"},
		{shop, "scan 0", "-ERR"},
		{shop, "del *", "-NOPERM"},
		{shop, "multi", "+OK"},
		{shop, "incr shop:k", "+QUEUED"},
		{shop, "incr zebra:k", "-NOPERM"},
		{shop, "exec", "-EXECABORT"},
		{shop, "get shop:k", "1"},
		{reader, `eval_ro "return redis.call('incr', KEYS[1])" 1 zebra:k`, "-ERR"},
		{admin, "get zebra:k", "77"},
	} {
		if got := step.client.do(step.command); !strings.HasPrefix(got, step.want) {
			t.Errorf("%s: got %s, want %s", step.command, got, step.want)
		}
	}
}

func TestRevocationWhileAPolicyHasAnError(t *testing.T) {
	t.Parallel()
	for name, mistake := range map[string]string{
		"invalid value": "- {name: new, limits: [{algorithm: nonsense}]}\n",
		"syntax error":  "- {name: new, limits: [\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := start(t)
			revoked, kept := caller{"check", true}, caller{role: "check"}
			connection := c.dialRedis(revoked)
			lines := slices.DeleteFunc(slices.Collect(strings.Lines(configuration())), func(line string) bool {
				return strings.Contains(line, revoked.token())
			})
			c.Write("murmurate.yaml", strings.Join(lines, "")+mistake)
			if c.Reload(t.Context(), "test") == nil {
				t.Fatal("the file has no error")
			}

			if got := connection.do("incr shop:k"); !strings.HasPrefix(got, "-NOAUTH") {
				t.Errorf("an open Redis connection got %s", got)
			}
			for request, body := range map[string]string{
				"POST /v1/check":   forTeam(ann, own),
				"GET /gateway/api": "",
				"POST /json":       `{"domain":"shop","descriptors":[{"entries":[{"key":"user","value":"ann"}]}]}`,
			} {
				for who, want := range map[caller]int{revoked: http.StatusUnauthorized, kept: http.StatusOK} {
					if got := c.call(who, request, body).Code; got != want {
						t.Errorf("%s by %s: got %d, want %d", request, who, got, want)
					}
				}
			}
		})
	}
}
