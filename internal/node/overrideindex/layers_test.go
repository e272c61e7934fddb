package overrideindex

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A node of 069f779 reads only these fields of a layer's record.
func TestOlderNodesReadALayerAsBothOverrides(t *testing.T) {
	t.Parallel()
	limit := func(name string, count int64) limiter.Limit {
		return limiter.Limit{Name: name, Algorithm: limiter.TokenBucket, Count: count, Period: time.Hour}
	}
	both := []limiter.Limit{limit("a", 1), limit("b", 2)}
	set, err := policy.NewSet(policy.Policy{Name: "api", Limits: both})
	if err != nil {
		t.Fatal(err)
	}
	index := New(cluster.Identity{}, slog.New(slog.DiscardHandler))
	index.Compile(func() *policy.Set { return set })
	place, err := index.Place(set, &policy.Target{Policy: "api", Key: "k"}, true)
	if err != nil {
		t.Fatal(err)
	}
	boost := policy.Override{Limits: []limiter.Limit{limit("a", 9)}}
	for _, c := range []struct {
		layer, base policy.Override
		want        string
	}{
		{boost, policy.Override{}, "{[{a 9}] false false}"},
		{boost, policy.Override{Limits: both}, "{[{a 9} {b 2}] false false}"},
		{boost, policy.Override{Unlimited: true}, "{[] true false}"},
		{boost, policy.Override{Blocked: true}, "{[] false true}"},
		{policy.Override{Blocked: true}, policy.Override{Limits: both}, "{[] false true}"},
	} {
		c.layer.Layer = true
		value, err := place.Encode(&c.layer, &c.base, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		var names struct{ Also []limiter.Subject }
		var effect struct {
			Limits []struct {
				Name  string
				Count int64
			}
			Unlimited, Blocked bool
		}
		if json.Unmarshal(value, &effect) != nil || json.Unmarshal(value, &names) != nil || fmt.Sprint(effect) != c.want {
			t.Errorf("%s is read as %v, want %s", value, effect, c.want)
		}
		if key := (cluster.Identity{}).Subject("api", "k"); place.Subject == key || len(names.Also) != 1 || names.Also[0] != key {
			t.Errorf("%s is stored under %v, and the key is %v", value, place.Subject, key)
		}
	}
}

func TestCreationTimeMayBeUnknown(t *testing.T) {
	t.Parallel()
	for _, value := range []string{`{"policy":"api","blocked":true}`, `{"policy":"api","blocked":true,"created":9000000000000000}`} {
		if r, err := Decode(&overrides.Override{Value: []byte(value)}); err != nil || !r.Override.Blocked || !r.Created().IsZero() {
			t.Errorf("%s: %+v, %v", value, r, err)
		}
	}
}
