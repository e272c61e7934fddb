package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

func TestSinceRespectsItsLimit(t *testing.T) {
	t.Parallel()
	w := newWorld(1)
	a := w.add(false, 0)
	for n := range 100 {
		w.set(a, n, strings.Repeat("x", rand.IntN(300)), 0)
	}
	w.set(a, 100, strings.Repeat("x", 2000), 0)
	prefix := []byte("before")
	records := 0
	told := uint64(0)
	for told < a.replica.Head() {
		out, upTo := a.replica.Since(0, slices.Clone(prefix), told, 1000)
		m, err := decodeMessage(out[len(prefix):])
		if err != nil || upTo <= told || string(out[:len(prefix)]) != "before" {
			t.Fatalf("%v, up to %d after %d", err, upTo, told)
		}
		if len(out)-len(prefix) > 1000 && len(m.updates) > 1 {
			t.Errorf("%d bytes in %d records", len(out), len(m.updates))
		}
		records += len(m.updates)
		told = upTo
	}
	if records != 101 {
		t.Errorf("%d records", records)
	}
	if out, upTo := a.replica.Since(0, prefix, told, 1000); string(out) != "before" || upTo != told {
		t.Errorf("nothing new: %q, %d", out, upTo)
	}
}

func TestTruncatedMessagesChangeNothing(t *testing.T) {
	t.Parallel()
	first := update{subject: numbered(1), version: version{1, "a"}, value: []byte("x"), left: time.Hour}
	second := update{subject: numbered(2), version: version{2, "a"}, value: []byte("y")}
	var b []byte
	var whole []int
	for _, entry := range [][]byte{
		{format},
		appendEntry(nil, &first),
		appendNote(nil, noteSerial, limiter.Subject{Hi: 1, Lo: 1}, 0),
		appendEntry(nil, &second),
		appendRange(nil, &serialRange{process: 1, first: 5, last: 9, counter: 3}),
	} {
		b = append(b, entry...)
		whole = append(whole, len(b))
	}

	r := New(Config{Node: "b"})
	for cut := range b {
		if slices.Contains(whole, cut) {
			continue
		}
		if err := r.Merge(0, b[:cut]); !errors.Is(err, errMalformed) {
			t.Errorf("%d bytes: %v", cut, err)
		}
	}
	if r.Head() != 0 {
		t.Errorf("the node has taken in %+v", r.Stats())
	}
}

func TestMalformedEntries(t *testing.T) {
	t.Parallel()
	changed := func(change func(*update)) []byte {
		u := update{subject: numbered(1), version: version{1, "a"}, value: []byte("x")}
		change(&u)
		return appendUpdate(nil, &u)
	}
	for name, entry := range map[string][]byte{
		"a counter without successors": changed(func(u *update) { u.counter = maxCounter + 1 }),
		"no node":                      changed(func(u *update) { u.node = "" }),
		"a node that is none":          changed(func(u *update) { u.node = "a b" }),
		"too long":                     changed(func(u *update) { u.value = make([]byte, MaxValueBytes+1) }),
		"for ever and a day":           changed(func(u *update) { u.left = MaxLife + time.Second }),
		"a serial number of nothing":   appendNote(nil, noteSerial, numbered(1), 0),
		"an estimate of nothing":       appendNote(nil, noteEstimated, numbered(1), 0),
		"a range that runs backwards":  appendRange(nil, &serialRange{process: 1, first: 2, last: 1}),
		"a range without successors":   appendRange(nil, &serialRange{process: 1, counter: maxCounter + 1}),
	} {
		if _, err := decodeMessage(append([]byte{format}, entry...)); !errors.Is(err, errMalformed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNotesOfALaterReleaseAreIgnored(t *testing.T) {
	t.Parallel()
	r := New(Config{Node: "a"})
	testkit.Must(t, r.Merge(0, appendNote([]byte{format}, 'z', numbered(1), 5)))
	if r.Head() != 0 {
		t.Errorf("the node has taken in %+v", r.Stats())
	}
}

func FuzzOverrides(f *testing.F) {
	set := update{subject: numbered(1), version: version{300, "n1"}, serial: serial{7, 1}, value: []byte("x"), left: time.Hour, estimated: true}
	gone := update{subject: numbered(2), version: version{5, "n2"}, ended: true, age: time.Minute}
	f.Add(appendRange(appendUpdate(appendUpdate([]byte{format}, &set), &gone), &serialRange{process: 7, first: 2, last: 4, counter: 9}))
	f.Add([]byte{format})
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeMessage(b)
		if err != nil {
			return
		}
		again := []byte{format}
		for i := range m.updates {
			again = appendUpdate(again, &m.updates[i])
		}
		for i := range m.ended {
			again = appendRange(again, &m.ended[i])
		}
		twice, err := decodeMessage(again)
		if err != nil || fmt.Sprint(twice.updates, twice.ended) != fmt.Sprint(m.updates, m.ended) {
			t.Errorf("%v became %v, %v", m, twice, err)
		}

		r := New(Config{Node: "n"})
		testkit.Must(t, r.Merge(0, b))
		r.Sweep(year)
		New(Config{Node: "n"}).Load(0, epoch, map[string][]byte{"key": append(make([]byte, 8), b...)})
	})
}
