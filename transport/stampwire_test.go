package transport

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

func stampedCall(op limiter.Op) *limiter.Call {
	c := call(1, 1)
	c.Op = op
	c.Recheck = true
	c.Stamp = &durable.Stamp{
		Ticket: durable.Ticket{Slot: 1 << 63, Number: 300}, CheckedAt: 1 << 60,
		Scope: durable.Scope{Policy: 5, Generation: 1 << 63}, Label: "a\x00label", Recorded: true, Estimates: []int64{700},
		Intent: durable.Intent{DueAt: 1 << 61, Calls: "the\x00calls"}, Probe: true,
	}
	return c
}

func TestStampOnTheWire(t *testing.T) {
	t.Parallel()
	var got callBuffer // it is reused, so a call must inherit nothing
	var zones zoneCache
	full := stampedCall(limiter.Settle)
	empty := call(1, 1)
	recheck := call(1, 1)
	empty.Stamp = new(durable.Stamp)
	recheck.Recheck = true
	for _, want := range []*limiter.Call{full, empty, recheck, full, call(1, 1)} {
		body, err := encodeCall(nil, want, protocolV10)
		if err != nil || !got.decode(body, &zones) {
			t.Fatalf("%+v does not arrive: %v", want, err)
		}
		if got.call.Recheck != want.Recheck || !reflect.DeepEqual(got.call.Stamp, want.Stamp) {
			t.Errorf("%+v arrived as %+v", want, got.call)
		}
	}

	old, _ := encodeCall(nil, full, protocolV9)
	if !got.decode(old, &zones) || hasTrailer(&got.call) {
		t.Errorf("protocol 9 got %+v", got.call)
	}
	body, _ := encodeCall(nil, full, protocolV10)
	for n := len(old) + 1; n < len(body); n++ {
		if got.decode(body[:n], &zones) {
			t.Errorf("%d of %d bytes are accepted", n, len(body))
		}
	}
}

func TestInvalidStampDoesNotArrive(t *testing.T) {
	t.Parallel()
	for name, stamp := range map[string]durable.Stamp{
		"long label":        {Label: strings.Repeat("x", maxLabelBytes+1)},
		"long intent":       {Intent: durable.Intent{Calls: strings.Repeat("x", durable.MaxIntentBytes+1)}},
		"extra estimate":    {Estimates: []int64{1, 2}},
		"negative estimate": {Estimates: []int64{-1}},
		"negative time":     {CheckedAt: -1},
		"huge number":       {Ticket: durable.Ticket{Number: 1 << 63}},
	} {
		c := call(1, 1)
		c.Stamp = &stamp
		body, err := encodeCall(nil, c, protocolV10)
		if err == nil && new(callBuffer).decode(body, new(zoneCache)) {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestVoidAndDoubtByProtocol(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		protocol uint8
		op       limiter.Op
		want     error
	}{
		{protocolV10, limiter.Take, &RefusedError{Code: CodeInDoubt}},
		{protocolV10, limiter.Refund, &RefusedError{Code: CodeInDoubt}},
		{protocolV9, limiter.Take, &RefusedError{Code: CodeNotKept}},
		{protocolV9, limiter.Reset, &RefusedError{Code: CodeInDoubt}},
		{protocolV9, limiter.Refund, ErrOldPeer},
	} {
		// oldPeer changes only what the client believes, so the server's downgrade is applied here.
		code := (&conn{protocol: test.protocol}).downgrade(Verdict{Code: CodeInDoubt}, nil).Code
		doubts := handlerFunc(func(*limiter.Call, []limiter.Result) Code { return code })
		_, c := pair(t, ServerOptions{Handler: doubts}, oldPeer(test.protocol))
		_, err := ask(c, time.Minute, stampedCall(test.op))
		if err == nil || err.Error() != test.want.Error() {
			t.Errorf("protocol %d, operation %d: %v, want %v", test.protocol, test.op, err, test.want)
		}
		if refused, ok := errors.AsType[*RefusedError](err); ok && refused.Code == CodeInDoubt && NotReceived(err) {
			t.Error("a late reply in doubt would count as a refusal")
		}
	}
}
