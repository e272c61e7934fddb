//go:build full

package clients

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// clientReplies is what every client must receive.
const clientReplies = "1 2 3 " + // three calls of the classic pattern
	"5 1 4 4 " + // a pipeline: INCRBY a 5, INCR b, DECR a, GET a
	"2 1 3 " + // a transaction: INCRBY tx 2, EXPIRE tx 3600, INCR tx
	"1 1 2 1 2 0 " + // three times INCREX window UBOUND 2 EX 3600 ENX
	"0 16 15 -1 2" // CL.THROTTLE cell 15 30 60

// redisClient makes the calls of clientReplies on keys with a prefix, and returns the replies.
// It sets no option but the address and, unless that is empty, the password.
type redisClient func(t *testing.T, addr, prefix, password string) string

// Stock clients work with their default options, with and without a password.
func TestRedisClients(t *testing.T) {
	t.Parallel()
	clients := map[string]redisClient{
		"redis-cli":      redisCLI,
		"go-redis":       goRedis,
		"node-redis":     nodeScript("node-redis.mjs"),
		"ioredis":        nodeScript("ioredis.mjs"),
		"redis-py":       pythonScript("redis_py.py"),
		"redis-py-resp3": pythonScript("redis_py.py", "RESP3=1"),
	}
	for name, password := range map[string]string{"open": "", "password": "a-check-token-that-is-long-enough"} {
		t.Run(name, func(t *testing.T) {
			s := harness.Setup{Name: "n1", Args: []string{"--redis", "127.0.0.1:0"}}
			if password != "" {
				s.Env = []string{"MURMURATE_HTTP_CHECK_TOKENS=" + password}
			}
			n := harness.Start(t, s)
			n.AwaitReady()
			addr := n.Address("redis")
			observer := harness.NewRedisClient(t, &redis.Options{Addr: addr, Password: password})
			for name, client := range clients {
				t.Run(name, func(t *testing.T) {
					if got := strings.Join(strings.Fields(client(t, addr, name+":", password)), " "); got != clientReplies {
						t.Errorf("got  %s\nwant %s", got, clientReplies)
					}
					for _, key := range []string{"classic", "tx", "window"} {
						if ttl, err := observer.TTL(t.Context(), name+":"+key).Result(); err != nil || ttl < 59*time.Minute || ttl > time.Hour {
							t.Errorf("%s expires in %v (%v), want an hour", key, ttl, err)
						}
					}
				})
			}
			if password == "" {
				return
			}
			for wrong, want := range map[string]string{"": "NOAUTH", "wrong": "WRONGPASS"} {
				err := harness.NewRedisClient(t, &redis.Options{Addr: addr, Password: wrong}).Incr(t.Context(), "k").Err()
				if !redis.HasErrorPrefix(err, want) {
					t.Errorf("with the password %q: %v, want %s", wrong, err, want)
				}
			}
		})
	}
}

// classic counts a call with INCR, and sets the expiry if it is the first.
func classic(ctx context.Context, client *redis.Client, key string) (int64, error) {
	count, err := client.Incr(ctx, key).Result()
	if count == 1 {
		err = client.Expire(ctx, key, time.Hour).Err()
	}
	return count, err
}

func goRedis(t *testing.T, addr, prefix, password string) string {
	ctx := t.Context()
	client := harness.NewRedisClient(t, &redis.Options{Addr: addr, Password: password})
	var replies []any
	add := func(reply any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		replies = append(replies, reply)
	}
	for range 3 {
		add(classic(ctx, client, prefix+"classic"))
	}

	a := prefix + "a"
	b := prefix + "b"
	tx := prefix + "tx"
	pipeline := client.Pipeline()
	transaction := client.TxPipeline()
	commands := []*redis.Cmd{
		pipeline.Do(ctx, "incrby", a, 5), pipeline.Do(ctx, "incr", b), pipeline.Do(ctx, "decr", a), pipeline.Do(ctx, "get", a),
		transaction.Do(ctx, "incrby", tx, 2), transaction.Do(ctx, "expire", tx, 3600), transaction.Do(ctx, "incr", tx),
	}
	_, _ = pipeline.Exec(ctx) // each command has its error
	_, _ = transaction.Exec(ctx)
	for _, command := range commands {
		add(command.Result())
	}

	for range 3 {
		got, err := client.IncrEXInt(ctx, prefix+"window", fixedWindow(2)).Result()
		add(got.Value, err)
		add(got.AppliedIncrement, err)
	}
	add(client.Do(ctx, "CL.THROTTLE", prefix+"cell", 15, 30, 60).Int64Slice())
	return strings.NewReplacer("[", "", "]", "").Replace(fmt.Sprint(replies))
}

// fixedWindow makes INCREX admit limit calls in the hour after the first.
func fixedWindow(limit int64) redis.IncrEXIntArgs {
	return redis.IncrEXIntArgs{UBound: limit, HasUBound: true, Expiration: &redis.ExpirationOption{Mode: redis.EX, Value: 3600}, ENX: true}
}

func redisCLI(t *testing.T, addr, prefix, password string) string {
	host, port, _ := net.SplitHostPort(addr)
	var env []string
	if password != "" {
		env = []string{"REDISCLI_AUTH=" + password}
	}
	send := func(commands string, flags ...string) string {
		t.Helper()
		return runClient(t, env, strings.ReplaceAll(commands, "@", prefix), harness.Find(t, "redis-cli"), append(flags, "-h", host, "-p", port)...)
	}
	replies := send("INCR @classic\n")
	send("EXPIRE @classic 3600\n")
	replies += send("INCR @classic\nINCR @classic\n")

	// --pipe is its only pipeline, and prints no replies.
	if out := send("INCR @piped\r\nINCRBY @piped 2\r\n", "--pipe"); !strings.Contains(out, "errors: 0, replies: 2") || send("GET @piped\n") != "3\n" {
		t.Errorf("--pipe did not count to 3: %s", out)
	}
	replies += send("INCRBY @a 5\nINCR @b\nDECR @a\nGET @a\n" +
		"MULTI\nINCRBY @tx 2\nEXPIRE @tx 3600\nINCR @tx\nEXEC\n" +
		strings.Repeat("INCREX @window UBOUND 2 EX 3600 ENX\n", 3) +
		"CL.THROTTLE @cell 15 30 60\n")
	return strings.Replace(replies, "OK\nQUEUED\nQUEUED\nQUEUED\n", "", 1)
}

func nodeScript(script string) redisClient {
	return func(t *testing.T, addr, prefix, password string) string {
		if _, err := os.Stat("../testdata/redis/node_modules"); err != nil {
			harness.NotInstalled(t, "e2e/testdata/redis/node_modules (npm ci --prefix e2e/testdata/redis)")
		}
		return runClient(t, nil, "", harness.Find(t, "node"), scriptArguments(script, addr, prefix, password)...)
	}
}

func pythonScript(script string, env ...string) redisClient {
	return func(t *testing.T, addr, prefix, password string) string {
		out := runClient(t, env, "", harness.Find(t, "python3"), scriptArguments(script, addr, prefix, password)...)
		if what, missing := strings.CutPrefix(out, "missing: "); missing {
			harness.NotInstalled(t, strings.TrimSpace(what))
		}
		return out
	}
}

func scriptArguments(script, addr, prefix, password string) []string {
	host, port, _ := net.SplitHostPort(addr)
	args := []string{"../testdata/redis/" + script, host, port, prefix}
	if password != "" {
		args = append(args, password)
	}
	return args
}

// runClient returns a program's output with its warnings, so that those fail the test too.
func runClient(t *testing.T, env []string, input, program string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out)
}
