package budget

import (
	"testing"
	"time"
)

type client struct{ evictionEntry }

// connect adds n clients that become idle after the given time.
func connect(s *evictionSet[*client], n int, idleIn time.Duration) (last *client) {
	for range n {
		last = new(client)
		s.Touch(&last.evictionEntry, time.Now().Add(idleIn))
		s.Add(last)
	}
	return last
}

func byTestIdleTime(_ *client, idle time.Duration) (float64, bool) { return float64(idle), true }

func TestClientsGiveWayInOrderOfRank(t *testing.T) {
	t.Parallel()
	const n = 100
	s := newEvictionSet[*client](n)
	var clients []*client
	for i := range n {
		clients = append(clients, connect(s, 1, time.Duration(i-n/2)*time.Hour))
	}
	for i, want := range clients {
		if got, _ := s.Victim(byTestIdleTime); got != want {
			t.Fatalf("victim %d is not the client that has been idle longest", i)
		}
		s.Remove(want)
		s.Remove(want) // as when an evicted connection closes
	}
	if got, _ := s.Victim(byTestIdleTime); got != nil || s.Len() != 0 {
		t.Errorf("%d clients are left", s.Len())
	}
}

func TestSampleIsBoundedAndFindsACrowd(t *testing.T) {
	t.Parallel()
	const sampleSize = 64
	s := newEvictionSet[*client](sampleSize)
	connect(s, 9000, time.Hour)
	connect(s, 1000, -time.Hour)
	for range 100 {
		seen := 0
		_, rank := s.Victim(func(c *client, idle time.Duration) (float64, bool) {
			seen++
			return byTestIdleTime(c, idle)
		})
		if rank < 0 || seen != sampleSize {
			t.Fatalf("the highest of %d ranks is %v, want an idle client among %d", seen, rank, sampleSize)
		}
	}
}

func TestOnlyCandidatesCountTowardsTheSample(t *testing.T) {
	t.Parallel()
	s := newEvictionSet[*client](1)
	want := connect(s, 1000, 0)
	got, _ := s.Victim(func(c *client, _ time.Duration) (float64, bool) { return 0, c == want })
	if got != want {
		t.Error("the only candidate was not found")
	}
}
