package resp

import (
	"strings"

	"github.com/murmurate/murmurate/internal/serve/resp/protocol"
)

const (
	useDecisions = "use INCREX, CL.THROTTLE or MURMURATE.CHECK"
	noFloats     = "counters are integers; count in a smaller unit with INCRBY or INCREX BYINT"
	noStorage    = "Murmurate stores only integer counters; for rate limits " + useDecisions + ", and keep other data in Redis"

	errNotInteger protocol.Failure = protocol.ErrInteger + ": " + noStorage
)

// alternatives says, for the Redis commands that are out of scope, what to do instead.
var alternatives = func() map[string]string {
	byCommand := map[string]string{}
	for advice, names := range map[string]string{
		"Murmurate does not run Lua scripts; " + useDecisions + ", or INCR and EXPIRE in MULTI": `
			eval eval_ro evalsha evalsha_ro fcall fcall_ro function script`,
		"to check and count in one step, " + useDecisions: `watch`,
		noFloats: `incrbyfloat`,
		"keys are stored as hashes and cannot be listed; use `murmurate top` to see the busiest, and DEL to remove one": `
			dbsize flushall flushdb keys randomkey scan`,
		"use SET for each key, in a pipeline": `mset msetex msetnx`,
		"use TTL or PTTL":                     `expiretime pexpiretime`,
		"every node serves every key; connect as to a single Redis server": `
			asking cluster failover psync readonly readwrite replconf replicaof sentinel slaveof sync wait waitaof`,
		"use Murmurate's configuration, metrics and command line": `
			acl bgrewriteaof bgsave debug lastsave latency memory module monitor save shutdown slowlog`,
		noStorage: `
			append bitcount bitfield bitfield_ro bitop bitpos copy delex digest dump getbit getrange lcs migrate move
			object rename renamenx restore setbit setrange sort sort_ro strlen substr swapdb touch
			hdel hexists hexpire hexpireat hexpiretime hget hgetall hgetdel hgetex hincrby hincrbyfloat hkeys hlen hmget
			hmset hpersist hpexpire hpexpireat hpexpiretime hpttl hrandfield hscan hset hsetex hsetnx hstrlen httl hvals
			blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush lpushx lrange lrem lset
			ltrim rpop rpoplpush rpush rpushx
			sadd scard sdiff sdiffstore sinter sintercard sinterstore sismember smembers smismember smove spop
			srandmember srem sscan sunion sunionstore
			bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard zinterstore zlexcount
			zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex zrangebyscore zrangestore zrank zrem
			zremrangebylex zremrangebyrank zremrangebyscore zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan
			zscore zunion zunionstore
			xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim
			geoadd geodist geohash geopos georadius georadiusbymember geosearch geosearchstore pfadd pfcount pfmerge
			psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe sunsubscribe unsubscribe`,
	} {
		for name := range strings.FieldsSeq(names) {
			byCommand[name] = advice
		}
	}
	return byCommand
}()

func errUnsupported(what, advice string) protocol.Failure {
	return protocol.Failure("ERR " + what + " is not supported: " + advice)
}

// unsupported returns the error for a command that lookup does not find.
func unsupported(args []string) protocol.Failure {
	name := protocol.Clip(args[0])
	if advice, ok := alternatives[strings.ToLower(name)]; ok {
		return errUnsupported(strings.ToUpper(name), advice)
	}
	message := "ERR unknown command '" + name + "'"
	if len(args) > 1 {
		var shown string
		for _, arg := range args[1:] {
			if room := 128 - len(shown); room > 0 {
				shown += "'" + arg[:min(len(arg), room)] + "' "
			}
		}
		message += ", with args beginning with: " + shown
	}
	return protocol.Failure(message)
}

func errSubcommand(args []string) protocol.Failure {
	return protocol.Failure("ERR unknown subcommand '" + protocol.Clip(args[1]) + "'. Try " + strings.ToUpper(args[0]) + " HELP.")
}
