package testcluster_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestLimiterRecordsPausesAndKeepsItsAnswers(t *testing.T) {
	t.Parallel()
	limit := limiter.Limit{Algorithm: limiter.FixedWindow, Count: 10, Period: time.Hour, Soft: true, NotifyAt: limiter.Thresholds{80, 100}}
	l := testcluster.Scripted(testcluster.Answer{Allowed: true, Excess: 2, Crossed: 100}).
		WithPolicies(testkit.Value(policy.NewSet(policy.Policy{Name: "p", Limits: []limiter.Limit{limit}})))
	r := policy.Request{Policy: "p", Key: "k"}
	if _, err := l.Pause(t.Context(), r, 0); !errors.Is(err, policy.ErrInput) {
		t.Errorf("a pause of 0: %v", err)
	}
	d, err := l.Pause(t.Context(), r, 2*time.Hour)
	if err != nil || d.Allowed || !slices.Equal(l.Pauses(), []testcluster.Pause{{Request: r, For: time.Hour}}) {
		t.Errorf("%+v, %v, %+v", d, err, l.Pauses())
	}
	if d := testkit.Value(l.Check(t.Context(), r)); d.Remaining != 0 || d.Excess != 2 || !slices.Equal(d.Limits[0].Thresholds(), []int{100}) {
		t.Errorf("%+v", d)
	}
}
