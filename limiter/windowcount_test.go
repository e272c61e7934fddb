package limiter

import (
	"errors"
	"slices"
	"testing"
)

func TestRaiseAndListQuotas(t *testing.T) {
	t.Parallel()
	table := NewTestTable(TableOptions{MaxKeys: 1, Partitions: 1})
	id := CounterID{Subject: Subject{Hi: 1, Lo: 2}, Tag: 6, Algorithm: Quota}
	for _, step := range []struct {
		wall    int64
		w, want Window
		raised  bool
	}{
		{10, Window{5, 10}, Window{}, false},
		{10, Window{5, 100}, Window{5, 100}, true},
		{10, Window{5, 100}, Window{5, 100}, false},
		{10, Window{4, 200}, Window{5, 100}, false},
		{10, Window{6, 50}, Window{6, 50}, true},
		{50, Window{1, 100}, Window{1, 100}, true},
	} {
		raised, err := table.Raise(Instant{Wall: step.wall}, id, step.w)
		if got := table.Window(id); err != nil || raised != step.raised || got != step.want {
			t.Errorf("%+v: %+v, raised %t, %v", step, got, raised, err)
		}
	}
	for wall, want := range map[int64][]WindowCount{99: {{id.Untagged(), Window{1, 100}}}, 100: nil} {
		if got, err := table.Quotas(Instant{Wall: wall}, 0); err != nil || !slices.Equal(got, want) {
			t.Errorf("at %d: %+v, %v", wall, got, err)
		}
	}
	if table.Window(id.Untagged()) != table.Window(id) {
		t.Error("the untagged ID names another counter")
	}
	if _, err := table.Raise(Instant{}, CounterID{Algorithm: Quota}, Window{1, 100}); !errors.Is(err, ErrFull) {
		t.Errorf("a full table: %v", err)
	}
	table.Close(0)
	_, errRaise := table.Raise(Instant{}, id, Window{9, 100})
	if _, err := table.Quotas(Instant{}, 0); !errors.Is(err, ErrElsewhere) || !errors.Is(errRaise, ErrElsewhere) {
		t.Errorf("a closed partition: %v, %v", err, errRaise)
	}
}
