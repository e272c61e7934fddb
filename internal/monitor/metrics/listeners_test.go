package metrics

import (
	"strconv"
	"testing"

	"github.com/murmurate/murmurate/internal/monitor/listenerlabel"
)

func TestListenerLabelsAreBoundedAndOutlastReloads(t *testing.T) {
	t.Parallel()
	m := New(Options{Policies: []string{"api"}})
	first := m.policies.find(listenerlabel.RedisCounter)
	for i := range 2 * maxListenerLabels {
		name := listenerlabel.Envoy(strconv.Itoa(i))
		want := name
		if i >= maxListenerLabels-1 {
			want = overflow
		}
		if got := m.policies.find(name).name; got != want {
			t.Fatalf("%s counts as %s, want %s", name, got, want)
		}
	}
	m.SetPolicies("login")
	if got := m.policies.find(listenerlabel.RedisCounter); got != first || got.name != listenerlabel.RedisCounter {
		t.Errorf("after a reload, Redis counts in new series named %s", got.name)
	}
	if got := m.policies.find("other:name").name; got != UnknownPolicy {
		t.Errorf("a name of no listener counts as %s", got)
	}
}
