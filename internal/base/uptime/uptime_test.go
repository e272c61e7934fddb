package uptime

import (
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

const day = 24 * time.Hour

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

func at(afterNoon time.Duration) int64 { return noon.Add(afterNoon).UnixNano() }

func TestWait(t *testing.T) {
	untilNoon := Log{}.Add(2*day, at(0))
	for name, c := range map[string]struct {
		log      Log
		deadline int64
		want     time.Duration
	}{
		"passed while running":        {untilNoon, at(-time.Hour), 0},
		"passed in the night":         {untilNoon.Add(0, at(8*time.Hour)), at(3 * time.Hour), 3 * time.Hour},
		"passed in a year of absence": {untilNoon.Add(0, at(365*day)), at(300 * day), day},
		"after a clock that is ahead": {untilNoon.Add(2*day, at(365*day)).Add(0, at(3*day)), at(300 * day), day},
		"before a new directory":      {Log{}.Add(time.Hour, at(0)), at(-2 * time.Hour), 23 * time.Hour},
		"in a new directory":          {Log{}.Add(time.Hour, at(0)), at(-time.Minute), 0},
		"after an earlier release":    {Unknown().Add(time.Hour, at(0)), at(-time.Minute), 23 * time.Hour},
		"the latest deadline":         {Log{}.Add(2*day, 1), 1<<63 - 1, day},
	} {
		if got := c.log.Wait(c.deadline, day); got != c.want {
			t.Errorf("%s: the wait is %v, want %v", name, got, c.want)
		}
	}
}

// A model remembers every reading of the clock. The log waits as long as that, and at most an hour longer.
func TestLogAgreesWithAllReadings(t *testing.T) {
	type reading struct{ total, wall time.Duration }
	for seed := range uint64(testkit.Pick(t, 10, 100)) {
		random := rand.New(rand.NewPCG(seed, 0))
		upTo := func(most time.Duration) time.Duration {
			return time.Duration(random.Int64N(int64(most))).Truncate(time.Second)
		}
		log := Log{}.Add(MaxPatience, at(0))
		readings := []reading{{MaxPatience, 0}}
		for range 500 {
			last := readings[len(readings)-1]
			ran := upTo(90 * time.Minute)
			now := reading{last.total + ran, last.wall + ran + upTo(16*time.Hour)}
			if random.IntN(200) == 0 {
				now.wall += upTo(400*day) - 200*day
			}
			readings = append(readings, now)
			log = Decode(log.Add(ran, at(now.wall)).Encode())

			deadline := now.wall - upTo(30*day)
			for _, patience := range []time.Duration{day, MaxPatience} {
				var want time.Duration
				for _, r := range readings {
					since := now.total - r.total
					want = max(want, min(deadline-r.wall-since, patience-since))
				}
				if got := log.Wait(at(deadline), patience); got < want || got > min(want+time.Hour, patience) {
					t.Fatalf("seed %d: the wait is %v, want %v", seed, got, want)
				}
			}
			if most := int(MaxPatience/time.Hour) + 1; len(log.clocks) > most {
				t.Fatalf("seed %d: the log has %d clocks", seed, len(log.clocks))
			}
		}
	}
}

func TestDecode(t *testing.T) {
	log := Log{}.Add(day, at(0)).Add(day, at(2*day))
	stored := log.Encode()
	if got := Decode(append(stored, 1, 2)); !reflect.DeepEqual(got, log) {
		t.Errorf("with further fields: got %+v, want %+v", got, log)
	}
	for length := range stored {
		if got := Decode(stored[:length]); !reflect.DeepEqual(got, Unknown()) {
			t.Errorf("the first %d bytes are read as %+v", length, got)
		}
	}
}
