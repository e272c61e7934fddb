package observe

import (
	"strconv"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

func TestListenerLabelsAreBoundedAndOutlastReloads(t *testing.T) {
	t.Parallel()
	m := New(Options{Policies: []string{"api"}})
	first := m.policies.find(policy.LabelRedisCounter)
	for i := range 2 * maxListenerLabels {
		name := policy.EnvoyLabel(strconv.Itoa(i))
		want := name
		if i >= maxListenerLabels-1 {
			want = overflow
		}
		if got := m.policies.find(name).name; got != want {
			t.Fatalf("%s counts as %s, want %s", name, got, want)
		}
	}
	m.SetPolicies("login")
	if got := m.policies.find(policy.LabelRedisCounter); got != first || got.name != policy.LabelRedisCounter {
		t.Errorf("after a reload, Redis counts in new series named %s", got.name)
	}
	if got := m.policies.find("other:name").name; got != UnknownPolicy {
		t.Errorf("a name of no listener counts as %s", got)
	}
}
