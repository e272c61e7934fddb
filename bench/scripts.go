package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"
)

var (
	expressScriptVsRedis = scriptVsRedis("rate-limit-redis", (*lab).rateLimitRedisCall, "*2\r", ":", ":")
	gcraScriptVsRedis    = scriptVsRedis("redis_rate", (*lab).redisRateCall, "*4\r", ":1\r", ":", "$2\r", "-1\r", "$", "")
)

// scriptCall is what a library sends for one check, without the key.
type scriptCall struct {
	Source string
	Args   []any
}

// scriptVsRedis compares the servers on the call that record takes from an installed library.
// admitted has the start of each line of the reply.
func scriptVsRedis(library string, record func(*lab) (scriptCall, error), admitted ...string) comparison {
	connect := func(l *lab, s *system) (driver, error) {
		call, err := record(l)
		if err != nil {
			return nil, err
		}
		client := redis.NewClient(&redis.Options{Addr: s.other})
		sha, err := client.ScriptLoad(l.ctx, call.Source).Result()
		if err := errors.Join(err, client.Close()); err != nil {
			return nil, err
		}
		return overRESP(newEvalsha(sha, library+":", call.Args, admitted))(l, s)
	}
	return comparison{
		"The script of " + library + " / Redis",
		run{"Murmurate, script of " + library, redisNode, connect},
		run{"Redis, script of " + library, redisServer, connect},
	}
}

func (l *lab) rateLimitRedisCall() (call scriptCall, err error) {
	out, err := l.output("node", "../e2e/testdata/redis/record-script.mjs", fmt.Sprint(limitPeriod.Milliseconds()))
	if err != nil {
		return call, fmt.Errorf("install Node.js, and run npm ci in e2e/testdata/redis: %w", err)
	}
	err = json.Unmarshal([]byte(out), &call)
	return call, err
}

func (l *lab) redisRateCall() (scriptCall, error) {
	var r scriptRecorder
	_, err := redis_rate.NewLimiter(&r).Allow(l.ctx, "key", redis_rate.Limit{Rate: limitCount, Burst: limitCount, Period: limitPeriod})
	if r.call.Source == "" {
		return r.call, fmt.Errorf("redis_rate sent no script: %w", err)
	}
	return r.call, nil
}

// scriptRecorder is a Redis client that knows no script, and keeps the one that it is then sent.
type scriptRecorder struct {
	redis.Cmdable
	call scriptCall
}

func (*scriptRecorder) EvalSha(context.Context, string, []string, ...any) *redis.Cmd {
	return redis.NewCmdResult(nil, redis.ErrNoScript)
}

func (r *scriptRecorder) Eval(_ context.Context, source string, _ []string, args ...any) *redis.Cmd {
	r.call = scriptCall{source, args}
	return redis.NewCmdResult(nil, errors.ErrUnsupported)
}

// evalsha is the protocol of one EVALSHA command at a time.
type evalsha struct {
	beforeKey, afterKey []byte
	admitted            []string
}

func newEvalsha(sha, prefix string, args []any, admitted []string) *evalsha {
	p := &evalsha{afterKey: []byte("\r\n"), admitted: admitted}
	keyLength := len(appendKey([]byte(prefix), uniformKeys))
	p.beforeKey = fmt.Appendf(nil, "*%d\r\n$7\r\nEVALSHA\r\n$40\r\n%s\r\n$1\r\n1\r\n$%d\r\n%s", 4+len(args), sha, keyLength, prefix)
	for _, arg := range args {
		text := fmt.Sprint(arg)
		if f, ok := arg.(float64); ok {
			text = strconv.FormatFloat(f, 'f', -1, 64) // as go-redis does
		}
		p.afterKey = fmt.Appendf(p.afterKey, "$%d\r\n%s\r\n", len(text), text)
	}
	return p
}

func (p *evalsha) appendRequest(b []byte, next func() int64) []byte {
	b = appendKey(append(b, p.beforeKey...), uniformKeys+next()) // always six digits
	return append(b, p.afterKey...)
}

func (p *evalsha) readAnswer(in *bufio.Reader) (tally, error) {
	for _, want := range p.admitted {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return tally{}, err
		}
		if !bytes.HasPrefix(line, []byte(want)) {
			return tally{}, fmt.Errorf("not admitted: %.200q", line)
		}
	}
	return tally{admitted: 1}, nil
}
