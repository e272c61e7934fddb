package wire

import (
	"encoding/json"
	"os"
	"reflect"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// samplePolicies returns the content of testdata/outline-0.7.json. It uses each field of an outlinePolicy.
func samplePolicies() []policy.Policy {
	quota := func(rate, unit string) []limiter.Limit {
		spec := policy.LimitSpec{Algorithm: "quota", Rate: rate, Unit: unit}
		return []limiter.Limit{testkit.Value(spec.Limit())}
	}
	return []policy.Policy{
		{Name: "share", Limits: quota("5/day", ""), OnUnreachable: policy.Share},
		{Name: "cycle", Limits: quota("5/year", ""), Anchors: []policy.AnchorFrom{{From: "attr:since", Cycle: true}}},
		{Name: "money", Limits: quota("2.50/lifetime", "usd")},
		{
			Name: "quarter", Limits: quota("10/quarter", "usd"),
			Tiers: policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "staff", Unlimited: true}}},
		},
		{Name: "trim", Limits: quota("10/quarter", "usd"), Key: []string{"trim(lower(body:email)) | ip"}},
	}
}

func wantSamplePolicies(t *testing.T, data []byte) {
	t.Helper()
	got := testkit.Value(DecodeOutline("", data)).Set.Policies()
	want := testkit.Value(policy.NewSet(samplePolicies()...)).WithQuotasInMemory().Policies()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestOutlineHasEachPolicyExactly(t *testing.T) {
	t.Parallel()
	_, data := EncodeOutline(samplePolicies())
	wantSamplePolicies(t, data)

	// Without the further fields of an outlinePolicy, a client of release 0.7 takes each entry as it is.
	var plain []policy.Policy
	testkit.Must(t, json.Unmarshal(data, &plain))
	if want := samplePolicies(); !reflect.DeepEqual(plain, want) {
		t.Errorf("got  %+v\nwant %+v", plain, want)
	}
}

// Release 0.7 has written this file. Do not record it again.
func TestOutlineFromANodeOfRelease07(t *testing.T) {
	t.Parallel()
	wantSamplePolicies(t, testkit.Value(os.ReadFile("testdata/outline-0.7.json")))
}
