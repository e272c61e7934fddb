package cluster_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func TestOverridesReplicate(t *testing.T) {
	t.Parallel()
	var changed []limiter.Subject
	a := cluster.NewOverrides(cluster.OverridesOptions{Node: "a"})
	b := cluster.NewOverrides(cluster.OverridesOptions{Node: "b", Changed: func(s []limiter.Subject) { changed = append(changed, s...) }})
	a.Start()
	defer func() { testkit.Must(t, a.Flush(), a.Close(t.Context())) }()
	replicate := func() {
		t.Helper()
		records, upTo := a.Since(nil, 0, 1<<20)
		testkit.Must(t, b.Merge(records))
		if upTo != a.Head() {
			t.Errorf("Since covers %d of %d changes", upTo, a.Head())
		}
	}

	one := limiter.Subject{Lo: 1}
	two := limiter.Subject{Lo: 2}
	first, err := a.Set(one, []byte("first"), time.Hour)
	testkit.Must(t, err, a.SetAll([]cluster.Override{{Subject: one, Value: []byte("second")}, {Subject: two, Value: []byte("other")}}))
	if left := first.Left(); left <= 0 || left > time.Hour {
		t.Errorf("an override for an hour has %v left", left)
	}
	replicate()
	if got, ok := b.Get(one); !ok || string(got.Value) != "second" || got.Node != "a" || !got.Over(&first) || b.Len() != 2 || len(changed) != 2 {
		t.Errorf("b has %+v of %d overrides, and reported %v", got, b.Len(), changed)
	}

	if was, err := a.Remove(one); !was || err != nil {
		t.Fatalf("Remove returned %v, %v", was, err)
	}
	replicate()
	if all := b.All(); len(all) != 1 || all[0].Subject != two {
		t.Errorf("after the removal b has %+v", all)
	}
}
