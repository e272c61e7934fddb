package intent

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

func TestVoidReachesAllCallsOfItsRequest(t *testing.T) {
	quota := &limiter.Limit{Algorithm: limiter.Quota, Count: 10, Period: time.Hour, Durable: true}
	var calls []*limiter.Call
	for i := range uint64(2) {
		calls = append(calls, &limiter.Call{
			Op: limiter.Take, Subject: limiter.Subject{Lo: i + 1}, Charges: []limiter.Charge{{Limit: quota, Tag: quota.Tag(), Cost: 1}},
			Stamp: &limiter.Stamp{Ticket: limiter.Ticket{Slot: i + 1, Number: 1}, CheckedAt: 1, FailsClosed: i == 0},
		})
	}
	jobs := Complete(ledger.DueIntent{Intent: New(calls, 1), Voided: true}, 1).Jobs
	if len(jobs) != len(calls) {
		t.Fatalf("%d of %d calls are sent", len(jobs), len(calls))
	}
	for i, j := range jobs {
		if j.Call.Op != limiter.Refund || j.Call.Stamp.Probe || j.Call.Stamp.Ticket != calls[i].Stamp.Ticket {
			t.Errorf("call %d is not voided: operation %d, %+v", i, j.Call.Op, j.Call.Stamp)
		}
	}
}
