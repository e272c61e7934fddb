package wire

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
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

// indexedPolicies returns enough policies and exemptions for a node to index them by their headers.
func indexedPolicies(secret func(i int) string) (policies []policy.Policy) {
	limits := samplePolicies()[0].Limits
	exempt := []policy.Exemption{{Path: "/health"}}
	for i := range 5 {
		token := []policy.Field{{Name: "X-Token", Value: secret(i)}}
		exempt = append(exempt, policy.Exemption{Header: token}, policy.Exemption{Path: "/admin", Header: []policy.Field{{Name: "X-Admin", Value: secret(i)}}})
		policies = append(policies, policy.Policy{Name: fmt.Sprint("tenant", i), Key: []string{"global"}, Limits: limits, Match: policy.Match{
			Path: "/tenants", Header: []policy.Field{{Name: "X-Key", Value: secret(i)}, {Name: "X-Tenant", Value: fmt.Sprint(i)}},
		}})
	}
	return append(policies, policy.Policy{Name: "site", Key: []string{"global"}, Limits: limits, Exempt: exempt})
}

// A field that is missing would cost the call a second round trip.
func TestClientRecordsWhatTheIndexOfANodeReads(t *testing.T) {
	t.Parallel()
	node := testkit.Value(policy.NewSet(indexedPolicies(func(i int) string { return fmt.Sprint("secret", i) })...))
	outline := testkit.Value(DecodeOutline(EncodeOutline(indexedPolicies(func(int) string { return Redacted }))))
	for _, path := range []string{"/", "/health", "/admin", "/tenants"} {
		for _, headers := range []map[string]string{nil, {"X-Token": "secret1"}, {"X-Key": "secret2", "X-Tenant": "2"}} {
			sent := Record(policy.Values{RequestPath: path, Headers: headers})
			outline.Record(sent, policy.Request{})
			received := &Snapshot{path: path, entries: sent.entries}
			testkit.Value(node.Match(nil, received, policy.MatchOptions{}))
			if missing := received.Missing(); len(missing) > 0 {
				t.Errorf("%s with %v lacks %v", path, headers, missing)
			}
			if !slices.ContainsFunc(sent.entries, func(e entry) bool { return e.name == "X-Tenant" }) {
				t.Errorf("%s lacks X-Tenant, which a node of release 0.7 reads of every request", path)
			}
		}
	}
}
