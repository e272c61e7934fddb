package replication

import (
	"testing"
	"time"
)

func TestWhenAVacancyOpens(t *testing.T) {
	t.Parallel()
	const evictAfter = 5 * time.Minute
	listed := []string{"daemon"}
	for name, c := range map[string]struct {
		// from gives the same answer in each round. Nobody answers if it is empty.
		from      string
		answer    answer
		announced []string
		// opensAfter is negative if the vacancy never opens.
		opensAfter time.Duration
	}{
		"the owner works":                {"daemon", answer{Owners: listed}, listed, -1},
		"the owner has no majority":      {"daemon", answer{}, listed, -1},
		"another owner has taken over":   {"other", answer{Owners: []string{"other"}}, nil, -1},
		"the owner has no quotas":        {"daemon", answer{Owners: listed, Vacant: true}, listed, 0},
		"the owner has crashed":          {"", answer{}, listed, evictAfter},
		"the owner has stopped":          {"", answer{}, nil, restartWait},
		"a stranger knows of no quotas":  {"app", answer{Owners: []string{"app"}, Vacant: true}, listed, evictAfter},
		"another client has waited":      {"app", answer{Vacant: true, WaitedOut: true}, listed, 0},
		"the mirror has taken over":      {"app", answer{Vacant: true, Cluster: 7}, listed, 0},
		"a stranger has no majority yet": {"app", answer{}, listed, evictAfter},
	} {
		v := &vacancy{evictAfter: evictAfter, owners: listed, cluster: 7}
		opened := time.Duration(-1)
		for now := time.Duration(0); now < 2*evictAfter && opened < 0; now += time.Second {
			v.beginRound(now)
			if c.from != "" {
				v.noteAnswer(c.from, &c.answer)
			}
			if v.isOpen(now, c.announced) {
				opened = now
			}
		}
		if opened != c.opensAfter {
			t.Errorf("%s: it opens after %v, want %v", name, opened, c.opensAfter)
		}
	}
}
