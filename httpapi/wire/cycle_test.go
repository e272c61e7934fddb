package wire

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var yearly = policy.LimitSpec{Algorithm: "quota", Rate: "5/year", Timezone: "Asia/Tokyo", StartsAt: "06:00"}

func TestCycleArrivesWhole(t *testing.T) {
	t.Parallel()
	limit := testkit.Value(yearly.Limit())
	limit.Anchor = limiter.CycleStart{Month: time.May, Day: 20, Time: 15 * time.Second}.Anchor()
	var sent, got Reply
	sent.Decision.Limits = []policy.LimitResult{resultOf(&limit)}
	testkit.Must(t, got.Decode(sent.Append(nil)))
	want := time.Date(2026, time.May, 20, 0, 0, 15, 0, time.UTC)
	if end, _ := got.Decision.Limits[0].Resets(want.AddDate(0, -7, 0)); !end.Equal(want) {
		t.Errorf("resets at %v, want %v", end, want)
	}
}
