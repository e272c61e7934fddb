package wire

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/limits/billinganchor"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var yearly = policy.LimitSpec{Algorithm: "quota", Rate: "5/year", Timezone: "Asia/Tokyo", StartsAt: "06:00"}

func TestCycleArrivesWhole(t *testing.T) {
	t.Parallel()
	limit := testkit.Value(yearly.Limit())
	limit.Anchor = billinganchor.Start{Month: time.May, Day: 20, Time: 15 * time.Second}.Anchor()
	var sent, got Reply
	sent.Decision.Limits = []policy.LimitResult{resultOf(&limit)}
	testkit.Must(t, got.Decode(sent.Append(nil)))
	want := time.Date(2026, time.May, 20, 0, 0, 15, 0, time.UTC)
	if end, _ := got.Decision.Limits[0].Resets(want.AddDate(0, -7, 0)); !end.Equal(want) {
		t.Errorf("resets at %v, want %v", end, want)
	}
}

func TestOutlineHidesCyclesFromOlderClients(t *testing.T) {
	t.Parallel()
	anchors := []policy.AnchorFrom{{From: "attr:since", Cycle: true}}
	version, data := EncodeOutline([]policy.Policy{{Name: "p", Limits: []limiter.Limit{testkit.Value(yearly.Limit())}, Anchors: anchors}})
	if got := testkit.Value(DecodeOutline(version, data)).Set.Policies()[0].Anchors; !slices.Equal(got, anchors) {
		t.Errorf("got %+v, want %+v", got, anchors)
	}
	var older []policy.Policy
	testkit.Must(t, json.Unmarshal(data, &older))
	if len(older[0].Anchors) > 0 {
		t.Errorf("an older client reads %+v", older[0].Anchors)
	}
}

func TestOutlineHidesTrimFromOlderClients(t *testing.T) {
	t.Parallel()
	key := []string{"trim(lower(body:email)) | ip"}
	version, data := EncodeOutline([]policy.Policy{{Name: "p", Key: key, Limits: []limiter.Limit{limiter.PerMinute(5)}}})
	if got := testkit.Value(DecodeOutline(version, data)).Set.Policies()[0].Key; !slices.Equal(got, key) {
		t.Errorf("got %q, want %q", got, key)
	}
	var older []policy.Policy
	testkit.Must(t, json.Unmarshal(data, &older))
	if !slices.Equal(older[0].Key, []string{"lower(body:email) | ip"}) {
		t.Errorf("an older client reads %q", older[0].Key)
	}
}
