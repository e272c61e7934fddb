package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"
)

// door is a way into a system's first node, for so many callers.
type door func(s *system, callers int) (ask asker, leave func())

// asker checks keys, by their numbers, in one call. Anything but an admission of each by
// whoever counts it is an error: nobody is measured while it fails.
type asker func(caller int, keys []int64) error

func appendKey(b []byte, key int64) []byte { return strconv.AppendInt(append(b, "user:"...), key, 10) }

// dialect is how checks are written in JSON, and what the answer has once for each.
type dialect struct {
	path, open, before, after, shut string
	signs                           []string
}

var (
	admission = []string{`{"allowed":true`, `"source":"owner"`}
	single    = dialect{"/v1/check", "", `{"policy":"default","key":"`, `"}`, "", admission}
	// batch looks for one sign only, which begins with a rare letter: its answers are long.
	batch = dialect{"/v1/check/batch", `{"checks":[`, single.before, single.after, "]}", []string{`wner","shadow":false,"denied_by":[]`}}
	guber = dialect{
		"/v1/GetRateLimits", `{"requests":[`, `{"name":"default","unique_key":"`,
		fmt.Sprintf(`","hits":1,"limit":%d,"duration":%d}`, limitCount, limitPeriod.Milliseconds()), "]}", []string{"UNDER_LIMIT", `"error":""`},
	}
)

func (d *dialect) body(b []byte, keys []int64) []byte {
	b = append(b, d.open...)
	for i, key := range keys {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(appendKey(append(b, d.before...), key), d.after...)
	}
	return append(b, d.shut...)
}

func (d *dialect) door(s *system, callers int) (asker, func()) {
	conns, leave := connect(s.http[0], callers)
	bodies := make([][]byte, callers)
	return func(caller int, keys []int64) error {
		bodies[caller] = d.body(bodies[caller][:0], keys)
		answer, err := conns[caller].post(d.path, bodies[caller])
		if err == nil && slices.ContainsFunc(d.signs, func(sign string) bool { return bytes.Count(answer, []byte(sign)) != len(keys) }) {
			err = fmt.Errorf("not all are admitted by their owners: %.400s", answer)
		}
		return err
	}, leave
}

func connect(addr string, n int) (conns []conn, leave func()) {
	conns = slices.Repeat([]conn{{addr: addr}}, n)
	return conns, func() {
		for i := range conns {
			conns[i].close()
		}
	}
}

// redisDoor goes to Redis itself, which fills it sooner.
func redisDoor(s *system, callers int) (asker, func()) {
	client := redis.NewClient(&redis.Options{Addr: s.other, PoolSize: callers})
	limiter, limit := redis_rate.NewLimiter(client), redis_rate.Limit{Rate: limitCount, Burst: limitCount, Period: limitPeriod}
	return func(_ int, keys []int64) error {
		for _, key := range keys {
			if _, err := limiter.Allow(context.Background(), string(appendKey(nil, key)), limit); err != nil {
				return err
			}
		}
		return nil
	}, func() { _ = client.Close() }
}

// ownedByFirst reports whether the first node of Murmurate owns a key.
func ownedByFirst(s *system, policy string, key int64) (bool, error) {
	page, err := get(s.http[0], fmt.Sprintf("/v1/cluster?policy=%s&key=%s", policy, appendKey(nil, key)))
	if err != nil {
		return false, err
	}
	var status struct{ Owner string }
	err = json.Unmarshal(page, &status)
	return status.Owner == "n0", err
}

// forwardedByGubernator reports whether its first node asks another for a key, whom it
// names then.
func forwardedByGubernator(s *system, key int64) (bool, error) {
	c := conn{addr: s.http[0]}
	defer c.close()
	answer, err := c.post(guber.path, guber.body(nil, []int64{key}))
	return bytes.Contains(answer, []byte(`"owner"`)), err
}

// someKeys finds n keys of a kind.
func someKeys(n int, such func(key int64) (bool, error)) (keys []int64, err error) {
	for key := range int64(1000 * n) {
		if is, err := such(key); err != nil {
			return nil, err
		} else if is {
			keys = append(keys, key)
		}
		if len(keys) == n {
			return keys, nil
		}
	}
	return nil, fmt.Errorf("only %d of %d keys are where they are wanted", len(keys), 1000*n)
}
