package decide

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// member is a Tracker with its node's state.
type member struct {
	*KeyLayout
	note         string
	saved        int64
	saves, scans int
}

// start starts a member whose last counter ends after life, or that has none if life is 0.
func start(until int64, life time.Duration) *member {
	m := &member{saved: until}
	end := time.Now().Add(life).UnixMilli()
	if life == 0 {
		end = 0
	}
	m.KeyLayout = NewKeyLayout(KeyLayoutOptions{
		Until: until, Logger: slog.New(slog.DiscardHandler),
		Save:       func(until int64) { m.saved = until; m.saves++ },
		LastExpiry: func() int64 { m.scans++; return end },
		Now:        func() int64 { return time.Now().UnixMilli() },
	})
	m.sees()
	return m
}

func (m *member) sees(others ...*member) {
	notes := make(map[string]string)
	for i, other := range others {
		notes[string(rune('a'+i))] = other.note
	}
	m.note = m.Exchange(notes)
}

func (m *member) wantMoving(t *testing.T, want bool) {
	t.Helper()
	if got := m.Moving(); got != want {
		t.Errorf("Moving is %v, want %v", got, want)
	}
}

func TestNewClusterDoesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := start(0, time.Hour)
		b := start(0, time.Hour)
		a.SetSingleOwner(0)
		a.sees(b)
		a.wantMoving(t, false)
		if a.scans != 0 || a.saves != 0 || a.note != b.note {
			t.Errorf("%d scans, %d saves, note %q", a.scans, a.saves, a.note)
		}
	})
}

func TestMovingLastsUntilTheLastCounterEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := start(LayoutUnknown, time.Minute)
		b := start(LayoutUnknown, time.Hour)
		a.sees(b)
		a.wantMoving(t, true)

		restarted := start(a.saved, 0)
		joined := start(0, 0)
		joined.sees(a)
		time.Sleep(time.Hour)
		for _, m := range []*member{a, restarted, joined} {
			m.sees()
			m.wantMoving(t, true)
		}
		time.Sleep(time.Minute)
		a.wantMoving(t, false)
		a.sees(b)
		if a.saved != 0 || a.scans != 1 {
			t.Errorf("saved %d, after %d scans", a.saved, a.scans)
		}
	})
}

func TestUnknownTimeOfAMemberIsIgnored(t *testing.T) {
	a := start(0, 0)
	a.sees(&member{note: note{until: LayoutUnknown}.encode()})
	a.wantMoving(t, false)
}

func TestOldDataWithoutCountersMovesNothing(t *testing.T) {
	start(LayoutUnknown, 0).wantMoving(t, false)
}

func TestNoteEncoding(t *testing.T) {
	const text = "\x00\x00\x00\x00\x00\x00\x01\x02\x80\x01\x01"
	want := note{until: 258, singleOwner: 1<<15 | 1, listens: true}
	if got := decodeNote(text + "later fields"); got != want || want.encode() != text {
		t.Errorf("decoded %+v, encoded %q", got, want.encode())
	}
}

func TestDifferentSettingsAreLoggedOnce(t *testing.T) {
	var log testkit.Log
	a := start(0, 0)
	b := start(0, 0)
	noListener := start(0, 0)
	a.SetSingleOwner(1 << 3)
	b.SetSingleOwner(0)
	for range 3 {
		for _, m := range []*member{a, b, noListener} {
			m.options.Logger = log.Logger()
			m.sees(a, b, noListener)
		}
	}
	if len(log.Lines("redis.single_owner_databases")) != 2 || !log.Contains("members=[a]") || !log.Contains("members=[b]") {
		t.Errorf("want a and b to name each other:\n%s", &log)
	}
}
