package overload

import (
	"context"
	"testing"
	"time"
)

func TestChangingAnUrgencyKeepsItsOtherFields(t *testing.T) {
	want := Urgency{Priority: Available, AssumedTimeout: time.Second, AlreadyWaited: time.Millisecond, OwnDeadline: time.Now()}
	ctx := context.WithValue(t.Context(), UrgencyKey{}, want)

	ctx = WithPriority(ctx, Prompt)
	want.Priority = Prompt
	if got := UrgencyOf(ctx); got != want {
		t.Errorf("with a priority: got %+v, want %+v", got, want)
	}

	ctx = WithCallerTimeout(ctx, time.Minute)
	want.CallerTimeout = time.Minute
	want.HasCallerTimeout = true
	if got := UrgencyOf(ctx); got != want {
		t.Errorf("with a timeout: got %+v, want %+v", got, want)
	}
}

type unwantedSource struct{ t *testing.T }

func (s unwantedSource) Urgency() Urgency {
	s.t.Error("the urgency was worked out for a check that does not wait")
	return Urgency{}
}

func TestAPriorityLeavesTheHeadersUnread(t *testing.T) {
	WithPriority(context.WithValue(t.Context(), UrgencyKey{}, unwantedSource{t}), Prompt)
}
