package datadir

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// releasedLimit is an element of the record of limits as release 0.5 wrote it.
type releasedLimit struct {
	Policy  string        `json:"policy"`
	Name    string        `json:"name"`
	Counter string        `json:"counter"`
	Tag     uint64        `json:"tag"`
	Kind    string        `json:"kind"`
	Period  time.Duration `json:"period"`
}

func TestRecordOfLimitsOfRelease05IsRead(t *testing.T) {
	t.Parallel()
	plan := func(limitName string) *policy.Set {
		l := limiter.Limit{Name: limitName, Algorithm: limiter.Quota, Count: 1000, Period: time.Hour, Durable: true}
		tiers := policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "pro", Limits: []limiter.Limit{l}}}}
		return testkit.Value(policy.NewSet(policy.Policy{Name: "plan", Protect: true, Limits: []limiter.Limit{l}, Tiers: tiers}))
	}
	log := new(testkit.Log)
	d := new(Dir)
	d.CheckLimits(plan("hour"), log.Logger())
	if err := d.GuardLimits(plan("other")); !errors.Is(err, policy.ErrProtected) {
		t.Fatalf("with the current record: %v", err)
	}

	// The old record has no protection, but is enough for the warning.
	tag := plan("hour").Policies()[0].Limits[0].Tag()
	released := []releasedLimit{{Policy: "plan", Name: "hour", Counter: "hour", Tag: tag, Kind: "algorithm quota, period 1h", Period: time.Hour}}
	d.limits = testkit.Value(json.Marshal(released))
	testkit.Must(t, d.GuardLimits(plan("hour")), d.GuardLimits(plan("other")))
	d.CheckLimits(plan("other"), log.Logger())
	if len(log.Lines("level=WARN")) != 1 || !log.Contains("add `counter: hour`") {
		t.Errorf("want one warning with the fix, got:\n%s", log)
	}
}
