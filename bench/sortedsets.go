package main

import (
	"bufio"
	"fmt"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"
)

// slideScript has the commands of a sliding log in Redis. Its window always moves by one member, so the set keeps its size.
const slideScript = `
local oldest = redis.call('ZRANGE', KEYS[1], 0, 0, 'WITHSCORES')
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', oldest[2])
redis.call('ZADD', KEYS[1], ARGV[1], ARGV[1])
redis.call('PEXPIRE', KEYS[1], 3600000)
return redis.call('ZCARD', KEYS[1])`

// sliding is the protocol of slideScript.
type sliding struct {
	sha   string
	keys  []string
	now   int64  // the latest score and member, which looks like a time in milliseconds
	reply string // the size that every set must have
}

// overSortedSets fills sorted sets, and runs slideScript on them.
func overSortedSets(l *lab, s *system, size int) (driver, error) {
	client := redis.NewClient(&redis.Options{Addr: s.other})
	defer func() { _ = client.Close() }() // every command has been answered
	sha, err := client.ScriptLoad(l.ctx, slideScript).Result()
	if err != nil {
		return nil, err
	}
	p := &sliding{sha: sha, now: 1_800_000_000_000, reply: fmt.Sprintf(":%d\r\n", size)}
	members := make([]redis.Z, size)
	for i := range members {
		p.now++
		members[i] = redis.Z{Score: float64(p.now), Member: p.now}
	}
	for i := range largeKeys {
		// The hash tag gives the sets of both sizes the same owners.
		key := fmt.Sprintf("{user:%d}:%05d", i, size)
		p.keys = append(p.keys, key)
		for some := range slices.Chunk(members, 2000) {
			if err := client.ZAdd(l.ctx, key, some...).Err(); err != nil {
				return nil, err
			}
		}
	}
	return overRESP(p)(l, s)
}

func (p *sliding) appendRequest(b []byte, _ func() int64) []byte {
	p.now++
	b = append(b, "*5\r\n"...)
	for _, arg := range []string{"EVALSHA", p.sha, "1", p.keys[p.now%largeKeys], strconv.FormatInt(p.now, 10)} {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(arg), arg)
	}
	return b
}

func (p *sliding) readAnswer(in *bufio.Reader) (tally, error) {
	line, err := in.ReadSlice('\n')
	if err == nil && string(line) != p.reply {
		err = fmt.Errorf("the script has answered %.200q, want the size %q", line, p.reply)
	}
	return tally{admitted: 1}, err
}
