package compat

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// redisCommands run in order on one connection. A reply is recorded whole, except that an error
// has only its code. After "~", the reply varies or may grow, so only its words are recorded.
const redisCommands = `PING; PING hello; ECHO hello; ROLE; UNWATCH; AUTH password; ~TIME; ~INFO
CLIENT GETNAME; CLIENT SETNAME app; CLIENT GETNAME; CLIENT SETINFO LIB-NAME lib; CLIENT NO-EVICT on; CLIENT NO-TOUCH on
~CLIENT ID; ~CLIENT INFO; ~COMMAND COUNT; ~COMMAND LIST; COMMAND INFO incr get
CONFIG GET appendonly; CONFIG GET databases; CONFIG GET save; CONFIG GET timeout
GET a; TYPE a; TTL a; PTTL a; INCR a; INCRBY a 10; DECR a; DECRBY a 3; GET a; TYPE a; TTL a; MGET a none; EXISTS a none a
EXPIRE a 3600 XX; EXPIRE a 3600 NX; EXPIRE a 600 GT; EXPIRE a 600 LT; ~TTL a; PEXPIRE a 3600000; ~PTTL a; PERSIST a; PERSIST a
EXPIREAT a 9000000000; PEXPIREAT a 9000000000000; GETEX a PERSIST; TTL a; GETEX a EX 3600; ~TTL a; EXPIREAT a 1; GET a
SET b 1 XX; SET b 1 NX; SET b 2 NX; SET b 3 GET EX 3600; SET b 4 KEEPTTL; ~TTL b; GETSET b 5; TTL b; SETNX b 6; GETDEL b; SETNX b 7
SET c 1 PX 3600000; SET c 2 EXAT 9000000000; SET c 3 PXAT 9000000000000; SETEX d 3600 4; PSETEX e 3600000 5; MGET c d e
DEL b c none; UNLINK d e
INCREX f; INCREX f BYINT 4 UBOUND 6 EX 3600 ENX; INCREX f BYINT 4 UBOUND 6; INCREX f BYINT 4 UBOUND 6 SATURATE
INCREX f BYINT -9 LBOUND 0; INCREX f PERSIST; TTL f
CL.THROTTLE g 4 1 3600; CL.THROTTLE h 4 1 3600 5; CL.THROTTLE i 4 1 3600 6; CL.THROTTLE j 4 1 3600 0
MURMURATE.CHECK search a; MURMURATE.CHECK search b 2; MURMURATE.CHECK search c 3; MURMURATE.CHECK search d 0; MURMURATE.CHECK none a
MULTI; INCR k; EXPIRE k 3600; GET none; EXEC; MULTI; INCR k; DISCARD; MULTI; INCR; INCR k; EXEC; EXEC; GET k
SELECT 15; GET k; SELECT 16; SELECT 0; GET k
SET m 9223372036854775807; INCR m; INCRBY m x; SET m text; EVAL script 0; NONSENSE; FLUSHALL
SET s text; APPEND s s; STRLEN s; GETRANGE s 1 2; SET s new IFEQ other; SET s new IFNE other; DELEX s IFEQ new; INCRBYFLOAT n 1.5; INCREX n BYFLOAT 0.25
MSET {t}a 1 {t}b 2; RENAMENX {t}a {t}b; RENAME {t}a {t}c; RENAME {t}c other; MGET {t}a {t}b {t}c; EXPIRETIME {t}b; PEXPIRETIME none
HSET hash a 1; HGETALL hash; HKEYS hash; HVALS hash; HMSET hash b x; HSETNX hash b y; HINCRBY hash a 2; HINCRBYFLOAT hash a 0.5
HGET hash a; HMGET hash b none; HEXISTS hash b; HDEL hash b; HLEN hash; TYPE hash; INCR hash
RPUSH list a b c; LPUSH list z; LPUSHX none a; RPUSHX list d; LSET list 1 y; LINDEX list 1; LREM list 1 b; LTRIM list 0 2; LRANGE list 0 -1
LPOP list; RPOP list; LLEN list; TYPE list
ZADD set 1 a 2 b 3 c 4 d 5 e 6 f; ZINCRBY set 0.5 a; ZSCORE set a; ZCOUNT set (2 +inf; ZRANK set b; ZREVRANK set b; ZRANGE set 0 1 WITHSCORES
ZREVRANGE set 0 1; ZRANGEBYSCORE set 2 3; ZREVRANGEBYSCORE set 3 2; ZPOPMIN set; ZPOPMAX set; ZREM set b
ZREMRANGEBYSCORE set 0 3; ZREMRANGEBYRANK set 0 0; ZCARD set; TYPE set
EVAL "return redis.call('INCRBY', KEYS[1], ARGV[1])" 1 {t}b 5; EVAL "return {1, 'a', 2.9, cjson.encode({1})}" 0; EVAL "return 1" 2 x y
EVAL_RO "return redis.call('DEL', KEYS[1])" 1 {t}b; SCRIPT LOAD "return 1"; SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db
EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0; SCRIPT KILL; SCRIPT FLUSH; EVALSHA_RO e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0
SADD members a b a; SCARD members; SISMEMBER members b; SREM members b none; SMEMBERS members; TYPE members; ~INFO memory
WATCH w; MULTI; INCR w; EXEC; WATCH w; INCR w; MULTI; INCR w; EXEC; EVAL "return server.call('GET', KEYS[1])" 1 w; FLUSHDB; GET w
RESET; QUIT`

var (
	// replyWord leaves out the values of fields, which follow ":" or "=".
	replyWord   = regexp.MustCompile(`[A-Za-z][\w.|-]*(?:[:=][^\s\\]*)?|:-?\d`)
	digit       = regexp.MustCompile(`\d$`)
	redisMetric = regexp.MustCompile(`.*murmurate_redis_.*`)
	lineBreaks  = strings.NewReplacer(`\r`, " ", `\n`, " ", `"txt:`, " ")
)

func TestRedisCommands(t *testing.T) {
	t.Parallel()
	f := facts{}
	for _, protocol := range []string{"2", "3"} {
		d := serve(t, "testdata/serve.yaml", t.TempDir())
		send := dialRedis(t, d)
		commands := strings.FieldsFunc("~HELLO "+protocol+";"+redisCommands, func(r rune) bool { return r == ';' || r == '\n' })
		// A repeated command is numbered, so that others can be added between its uses.
		uses := map[string]int{}
		for _, command := range commands {
			command, varies := strings.CutPrefix(strings.TrimSpace(command), "~")
			uses[command]++
			name := fmt.Sprintf("RESP%s %s #%d", protocol, command, uses[command])
			reply := send(command)
			if !varies {
				f.addf("%s: %s", name, reply)
				continue
			}
			f.addf("%s: has type %c", name, reply[0])
			for _, word := range replyWord.FindAllString(lineBreaks.Replace(reply), -1) {
				if word[0] != ':' {
					word = word[:strings.IndexAny(word+"=", ":=")]
				}
				f.addf("%s: has %s", name, digit.ReplaceAllString(word, "N"))
			}
		}
		_, metrics := request(t, "GET", d.url+"/metrics", "")
		f.addMetrics(strings.Join(redisMetric.FindAllString(metrics, -1), "\n"))
	}
	f.compare(t, "redis.txt")
}

// The daemon saved these counters at SIGTERM. It runs on real time, so they last a century.
func TestSavedRedisCounters(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		dir := t.TempDir()
		d := serve(t, "testdata/serve.yaml", dir)
		send := dialRedis(t, d)
		for _, command := range []string{"SET k 42 EX 3153600000", "SELECT 15", "SET k -7 EX 3153600000"} {
			send(command)
		}
		d.stop(t)
		recordDirectory(t, dir, "redis.zip")
		return
	}
	for _, file := range recordings(t, "redis.zip") {
		send := dialRedis(t, serve(t, "testdata/serve.yaml", unzip(t, file)))
		for _, c := range [][2]string{{"INCR k", ":43"}, {"PERSIST k", ":1"}, {"SELECT 15", "+OK"}, {"INCR k", ":-6"}} {
			if got := send(c[0]); got != c[1] {
				t.Errorf("%s: %s gives %s, want %s", file, c[0], got, c[1])
			}
		}
	}
}

// Release 0.2 placed a counter by its whole key, and later releases place it by its hash tag. Such a
// counter moves when it is next used, which may be several restarts after the upgrade.
func TestSavedRedisCountersWithTags(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		t.Skip("later releases store tags as TestSavedRedisValues records them")
	}
	for _, file := range recordings(t, "redis-tags.zip") {
		dir := unzip(t, file)
		serve(t, "testdata/serve.yaml", dir).stop(t)

		// The recording has "SET {user}:hour 42" and "SET total:{user} 1000", each with an expiry of 100 years.
		send := dialRedis(t, serve(t, "testdata/serve.yaml", dir))
		for _, c := range [][2]string{{"INCR {user}:hour", ":43"}, {"PERSIST total:{user}", ":1"}, {"INCR total:{user}", ":1001"}} {
			if got := send(c[0]); got != c[1] {
				t.Errorf("%s: %s gives %s, want %s", file, c[0], got, c[1])
			}
		}
	}
}

// savedValue has the commands that write and read a Redis key, and the reply to the second.
type savedValue struct{ key, write, read, want string }

func TestSavedRedisValues(t *testing.T) {
	t.Parallel()
	testSavedValues(t, "redis-values.zip", []savedValue{
		{"text", `SET text "a\xffb"`, "GET text", `$"a\xffb"`},
		{"hash", "HSET hash a 1 b x", "HMGET hash a b", `*2 $"1" $"x"`},
		{"list", "RPUSH list b a", "LRANGE list 0 -1", `*2 $"b" $"a"`},
		{"set", "ZADD set 2 a 1.5 b", "ZRANGE set 0 -1 WITHSCORES", `*4 $"b" $"1.5" $"a" $"2"`},
		{"{t}counter", "INCRBY {t}counter 5", "INCR {t}counter", ":6"},
		{"{t}script", `EVAL "return redis.call('INCRBY', KEYS[1], 7)" 1 {t}script`, "INCR {t}script", ":8"},
	})
}

// The large values are above the 512 KiB that release 0.3 could store.
func TestSavedRedisCollections(t *testing.T) {
	t.Parallel()
	fill := func(command, key string) string {
		return fmt.Sprintf(`EVAL "for i = 1, 600 do redis.call('%s', KEYS[1], i .. string.rep('x', 1000)) end" 1 %s`, command, key)
	}
	testSavedValues(t, "redis-collections.zip", []savedValue{
		{"set", "SADD set a", "SMEMBERS set", `*1 $"a"`},
		{"large-set", fill("SADD", "large-set"), "SCARD large-set", ":600"},
		{"large-list", fill("RPUSH", "large-list"), "LINDEX large-list 599", `$"600` + strings.Repeat("x", 1000) + `"`},
	})
}

func testSavedValues(t *testing.T, recording string, values []savedValue) {
	if *recordDir != "" {
		dir := t.TempDir()
		d := serve(t, "testdata/serve.yaml", dir)
		send := dialRedis(t, d)
		for _, v := range values {
			send(v.write)
			send("EXPIRE " + v.key + " 3153600000") // a century
		}
		d.stop(t)
		recordDirectory(t, dir, recording)
		return
	}
	for _, file := range recordings(t, recording) {
		send := dialRedis(t, serve(t, "testdata/serve.yaml", unzip(t, file)))
		for _, v := range values {
			got := send(v.read)
			if got != v.want {
				t.Errorf("%s: %s gives %s, want %s", file, v.read, got, v.want)
			}
			if send("PERSIST "+v.key) != ":1" {
				t.Errorf("%s: %s has lost its expiry", file, v.key)
			}
		}
	}
}

// dialRedis returns a function that sends a command and returns its reply on one line.
func dialRedis(t *testing.T, d daemon) (send func(command string) string) {
	t.Helper()
	conn, err := net.Dial("tcp", d.redis)
	testkit.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	testkit.Must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	replies := bufio.NewReader(conn)
	return func(command string) string {
		t.Helper()
		_, err := fmt.Fprintf(conn, "%s\r\n", command)
		testkit.Must(t, err)
		return readReply(t, replies)
	}
}

func readReply(t *testing.T, r *bufio.Reader) string {
	t.Helper()
	line, err := r.ReadString('\n')
	testkit.Must(t, err)
	line = strings.TrimSpace(line)
	size, _ := strconv.Atoi(line[1:])
	switch line[0] {
	case '-':
		return strings.Fields(line)[0]
	case '$', '=':
		if size >= 0 {
			text := make([]byte, size+len("\r\n"))
			_, err := io.ReadFull(r, text)
			testkit.Must(t, err)
			return fmt.Sprintf("%c%q", line[0], text[:size])
		}
	case '%':
		size *= 2
		fallthrough
	case '*', '~':
		for range size {
			line += " " + readReply(t, r)
		}
	}
	return line
}
