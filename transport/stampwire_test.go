package transport

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

func stampedCall(op limiter.Op) *limiter.Call {
	c := call(1, 1)
	c.Op = op
	c.Recheck = true
	c.Stamp = &limiter.Stamp{
		Ticket: limiter.Ticket{Slot: 1 << 63, Number: 300}, CheckedAt: 1 << 60,
		Scope: limiter.CounterScope{Policy: 5, Generation: 1 << 63}, Label: "a\x00label", Recorded: true, Estimates: []int64{700},
		Intent: limiter.Intent{DueAt: 1 << 61, Calls: "the\x00calls"}, Probe: true, Tier: "pro",
	}
	return c
}

func TestStampOnTheWire(t *testing.T) {
	t.Parallel()
	var got callBuffer // it is reused, so a call must inherit nothing
	var zones limiter.LimitReader
	full := stampedCall(limiter.Settle)
	empty := call(1, 1)
	recheck := call(1, 1)
	empty.Stamp = new(limiter.Stamp)
	recheck.Op = limiter.Peek // a Take is never rechecked, and uses that bit for Reserve
	recheck.Recheck = true
	for _, want := range []*limiter.Call{full, empty, recheck, full, call(1, 1)} {
		body, err := encodeCall(nil, want)
		if err != nil || !got.decode(body, &zones) {
			t.Fatalf("%+v does not arrive: %v", want, err)
		}
		if got.call.Recheck != want.Recheck || !reflect.DeepEqual(got.call.Stamp, want.Stamp) {
			t.Errorf("%+v arrived as %+v", want, got.call)
		}
	}

	plain, _ := appendCall(nil, full)
	body, _ := encodeCall(nil, full)
	for n := len(plain) + 1; n < len(body); n++ {
		if got.decode(body[:n], &zones) {
			t.Errorf("%d of %d bytes are accepted", n, len(body))
		}
	}
}

func TestAPeerOfRelease07GetsNoTier(t *testing.T) {
	t.Parallel()
	sent := stampedCall(limiter.Take)
	want := *sent.Stamp
	want.Tier = ""
	if got := forProtocol(sent, minProtocol).Stamp; !reflect.DeepEqual(*got, want) {
		t.Errorf("it gets %+v", got)
	}
	if got := forProtocol(sent, maxProtocol).Stamp; got.Tier != "pro" {
		t.Errorf("the caller's stamp has become %+v", got)
	}
}

func TestInvalidStampDoesNotArrive(t *testing.T) {
	t.Parallel()
	for name, stamp := range map[string]limiter.Stamp{
		"long label":        {Label: strings.Repeat("x", maxLabelBytes+1)},
		"long intent":       {Intent: limiter.Intent{Calls: strings.Repeat("x", limiter.MaxIntentBytes+1)}},
		"extra estimate":    {Estimates: []int64{1, 2}},
		"negative estimate": {Estimates: []int64{-1}},
		"negative time":     {CheckedAt: -1},
		"huge number":       {Ticket: limiter.Ticket{Number: 1 << 63}},
	} {
		c := call(1, 1)
		c.Stamp = &stamp
		body, err := encodeCall(nil, c)
		if err == nil && new(callBuffer).decode(body, new(limiter.LimitReader)) {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestDoubtOnTheWire(t *testing.T) {
	t.Parallel()
	doubts := handlerFunc(func(*limiter.Call, []limiter.Result) Code { return CodeInDoubt })
	_, c := pair(t, ServerOptions{Handler: doubts}, ClientOptions{})
	for _, op := range []limiter.Op{limiter.Take, limiter.Refund} {
		_, err := ask(c, time.Minute, stampedCall(op))
		if refused, ok := errors.AsType[*RefusedError](err); !ok || refused.Code != CodeInDoubt {
			t.Errorf("operation %d: %v, want CodeInDoubt", op, err)
		}
		if NotReceived(err) {
			t.Error("a late reply in doubt would count as a refusal")
		}
	}
}
