package inlinelist

import (
	"strconv"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func (l *List) declare(name string, count int64) {
	l.Note(&policy.Request{Limit: new(limiter.PerMinute(count).WithName(name))}, "", "allowed")
}

func TestAMillionNamesStayBoundedAndLeave(t *testing.T) {
	var l List
	for i := range testkit.Pick(t, 20_000, 1_000_000) {
		l.declare("n"+strconv.Itoa(i), 1)
		l.declare("n0", int64(i%100))
	}
	names := 0
	for range l.byName.Range {
		names++
	}
	if rows := len(l.rows("")); names != 1000 || rows != 999+policy.MaxInlineLimits || len(l.Decisions()) != 501 {
		t.Fatalf("%d names, %d limits, %d labels", names, rows, len(l.Decisions()))
	}

	now := time.Now()
	l.Sweep(now)
	l.declare("login", 5)
	l.Sweep(now.Add(idleTime))
	l.declare("login", 5)
	if got := l.Decisions()["login"]["allowed"]; got != 1 {
		t.Errorf("an hour after the flood, a new route has %d checks under its own label, want 1", got)
	}
	l.Sweep(now.Add(minLife))
	if rows := l.rows(""); len(rows) != 1 {
		t.Errorf("%d limits are listed after a day, want 1", len(rows))
	}
}

func TestMergeTakesTheCountInUse(t *testing.T) {
	var upgraded, idle List
	idle.declare("login", 5)
	idle.Sweep(time.Now().Add(-time.Minute))
	upgraded.declare("login", 5)
	upgraded.declare("login", 9)
	got := merge(append(idle.rows(""), upgraded.rows("")...))
	if len(got) != 1 || len(got[0].Limits) != 1 || got[0].Limits[0].Count != 9 {
		t.Errorf("got %+v, want one limit of 9", got)
	}
}
