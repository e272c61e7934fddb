package years

import (
	"fmt"
	"strconv"

	"github.com/murmurate/murmurate/internal/testkit/redistest"
)

const (
	sessionsPerDay = 10
	// sessionDays is how many nights a session outlives.
	sessionDays = 3
)

// redisValues keeps a counter and a hash that never expire, and each day some hashes that do.
type redisValues struct {
	fleet  *fleet
	client *redistest.Client // of the daemon that started last
}

func (r *redisValues) connect() {
	r.client = redistest.Dial(r.fleet.T, r.fleet.daemons()[daemons-1].Address("redis"))
}

func (r *redisValues) expect(want string, command ...string) {
	if got := r.client.Do(command...); got != want {
		r.fleet.T.Errorf("%v: got %q, want %q", command, got, want)
	}
}

func integer(n int) string    { return fmt.Sprintf(":%d\r\n", n) }
func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

func session(created, number int) string { return fmt.Sprintf("session:%d:%d", created, number) }

func (r *redisValues) write() {
	r.connect()
	today := r.fleet.today
	r.expect(integer(today+1), "INCR", "days")
	r.expect(integer(today+1), "HINCRBY", "totals", "days", "1")
	seconds := strconv.Itoa(int((sessionDays*day + day/2).Seconds()))
	for i := range sessionsPerDay {
		key := session(today, i)
		r.expect(integer(1), "HSET", key, "name", key)
		r.expect(integer(1), "EXPIRE", key, seconds)
	}
}

// verify requires that the oldest live sessions are intact, and that those of the day before are gone.
func (r *redisValues) verify() {
	r.connect()
	oldest := max(0, r.fleet.today-sessionDays)
	for i := range sessionsPerDay {
		r.expect(bulk(session(oldest, i)), "HGET", session(oldest, i), "name")
		r.expect(integer(0), "EXISTS", session(oldest-1, i))
	}
}
