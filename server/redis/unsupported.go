package redis

import (
	"strings"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

const adviceSingleServer = "every node serves every key; connect as to a single Redis server"

// alternatives says, for the Redis commands that are out of scope, what to do instead.
var alternatives = func() map[string]string {
	byCommand := map[string]string{}
	for advice, names := range map[string]string{
		"use EVAL or EVALSHA": `fcall fcall_ro function`,
		"nodes store only fingerprints of keys, and cannot list them; use `murmurate top` to see the busiest, and DEL to remove one": `
			dbsize keys randomkey scan`,
		"use SET for each key, in a script or a pipeline": `msetex msetnx`,
		adviceSingleServer: `
			asking failover psync replconf replicaof sentinel slaveof sync wait waitaof`,
		"use Murmurate's configuration, metrics and command line": `
			acl bgrewriteaof bgsave debug lastsave latency memory module monitor save shutdown slowlog`,
		"Murmurate is not a general database; keep this data in Redis, or use a library that its migration guide lists": `
			bitcount bitfield bitfield_ro bitop bitpos copy digest dump getbit lcs migrate move object restore setbit
			setrange sort sort_ro substr swapdb touch hexpire hexpireat hexpiretime hgetdel hgetex hpersist hpexpire
			hpexpireat hpexpiretime hpttl hrandfield hscan hsetex hstrlen httl blmove blmpop blpop brpop brpoplpush
			linsert lmove lmpop lpos rpoplpush sdiff sdiffstore sinter sintercard sinterstore
			smismember smove spop srandmember sscan sunion sunionstore bzmpop bzpopmax bzpopmin zdiff
			zdiffstore zinter zintercard zinterstore zlexcount zmpop zmscore zrandmember zrangebylex zrangestore
			zremrangebylex zrevrangebylex zscan zunion zunionstore xack xadd xautoclaim xclaim xdel xgroup xinfo xlen
			xpending xrange xread xreadgroup xrevrange xsetid xtrim geoadd geodist geohash geopos georadius
			georadiusbymember geosearch geosearchstore pfadd pfcount pfmerge psubscribe publish pubsub punsubscribe
			spublish ssubscribe subscribe sunsubscribe unsubscribe`,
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

const unknownSubcommand = "ERR unknown subcommand "

func errSubcommand(args []string) protocol.Failure {
	return protocol.Failure(unknownSubcommand + "'" + protocol.Clip(args[1]) + "'. Try " + strings.ToUpper(args[0]) + " HELP.")
}

// isRoutine reports whether healthy clients get this error, from Redis too, and go on in another way.
func isRoutine(cmd *command, f protocol.Failure) bool {
	switch cmd.name {
	case "client", "command": // a client asks for a feature of a later or commercial Redis
		return strings.HasPrefix(string(f), unknownSubcommand)
	case "hello": // a client tries the protocol before it sends its password
		return strings.HasPrefix(string(f), "NOAUTH ")
	}
	return f == errNoScript // the client sends the script next
}
