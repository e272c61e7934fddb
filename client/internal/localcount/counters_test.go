package localcount

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func decide(c *Counters, r policy.Request) wire.Reply {
	applied := testkit.Value(new(policy.Set).Apply(nil, &r, policy.MatchOptions{}))
	return c.Decide(&wire.Call{Op: wire.Admit, Request: r}, applied)
}

func threeAnHour(name, key string) policy.Request {
	return policy.Request{Key: key, Limit: &limiter.Limit{Name: name, Algorithm: limiter.SlidingLog, Count: 3, Period: time.Hour}}
}

func TestFloodOfKeys(t *testing.T) {
	const maxKeys = 1000
	c := New(maxKeys)
	decide(c, threeAnHour("other", "user"))
	for range 3 {
		decide(c, threeAnHour("login", "abuser"))
	}
	for i := range 5 * maxKeys {
		r := threeAnHour("login", strconv.Itoa(i))
		r.Receipt = true
		if !decide(c, r).Decision.Allowed {
			t.Fatalf("new key %d is denied", i)
		}
	}

	if decide(c, threeAnHour("login", "abuser")).Decision.Allowed {
		t.Error("the abuser was forgotten")
	}
	if d := decide(c, threeAnHour("other", "user")).Decision; d.Remaining != 1 {
		t.Errorf("the other limit has %d left, want 1", d.Remaining)
	}
	if n := c.table.Load().Len(); n > maxKeys {
		t.Errorf("%d counters are kept", n)
	}
}

func TestOnlyTheLatestTicketsAreKept(t *testing.T) {
	var ts tickets
	for i := range 2*keptTickets + 1 {
		ts.put(strconv.Itoa(i), new(ticket))
	}
	if ts.get("0") != nil || ts.get(strconv.Itoa(keptTickets)) == nil {
		t.Errorf("%d tickets are kept", ts.byToken.Len())
	}
}

func TestCountersAndReceiptsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(100)
		r := threeAnHour("login", "k")
		r.Cost = 3
		r.Receipt = true
		receipt := decide(c, r).Decision.Receipt
		time.Sleep(time.Hour - time.Second)
		if d := decide(c, r).Decision; d.Allowed || d.RetryAfter != time.Second {
			t.Errorf("a second early: %+v", d)
		}
		time.Sleep(time.Second)
		if !decide(c, r).Decision.Allowed {
			t.Error("denied after the period")
		}
		if _, err := c.Do(&wire.Call{Op: wire.Settle, Token: receipt}); !errors.Is(err, policy.ErrReceiptExpired) {
			t.Errorf("settling gives %v", err)
		}
	})
}

func TestLeaseLastsWhileRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(100)
		r := policy.Request{Key: "k", Limit: &limiter.Limit{Algorithm: limiter.Concurrency, Count: 1, Period: time.Minute}}
		lease := decide(c, r)
		renew := &wire.Call{Op: wire.Renew, Token: lease.Token}
		for range 4 {
			time.Sleep(lease.TTL / 2)
			if _, err := c.Do(renew); err != nil || decide(c, r).Decision.Allowed {
				t.Fatalf("the slot is not held: %v", err)
			}
		}
		time.Sleep(lease.TTL)
		if _, err := c.Do(renew); !errors.Is(err, policy.ErrLapsed) || !decide(c, r).Decision.Allowed {
			t.Errorf("the slot is still held: %v", err)
		}
	})
}
