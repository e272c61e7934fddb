package webhook

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func wantAttempts(t *testing.T, r *receiver, want int) {
	t.Helper()
	attempts, _ := r.seen()
	if attempts != want {
		t.Errorf("the receiver got %d requests, want %d", attempts, want)
	}
}

// sendEvents queues n events, and lets the sender act on each.
func sendEvents(s *Sender, n int) {
	for i := range n {
		s.Threshold(event(i))
		synctest.Wait()
	}
}

// slowly answers after a second.
func slowly(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Second)
		h(w, r)
	}
}

func TestReceiverPausesAllEvents(t *testing.T) {
	for name, test := range map[string]struct {
		answer http.HandlerFunc
		pause  time.Duration
	}{
		"410":          {status(410), time.Hour},
		"429":          {status(429), time.Second},
		"502":          {status(502), time.Second},
		"504":          {status(504), time.Second},
		"no wait":      {status(429, "Retry-After", "0"), time.Second},
		"invalid wait": {status(429, "Retry-After", "-5"), time.Second},
		"fraction":     {status(429, "Retry-After", "2.5"), 2500 * time.Millisecond},
		"maintenance":  {status(503, "Retry-After", "1800"), 30 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withSender(t, test.answer, func(t *testing.T, s *Sender, r *receiver) {
				sendEvents(s, 50)
				s.Configure(testEndpoint) // a reload of other settings
				time.Sleep(test.pause - 1)
				wantAttempts(t, r, 1)
				time.Sleep(time.Nanosecond)
				wantAttempts(t, r, 2)

				r.answer(status(200))
				time.Sleep(2 * test.pause)
				wantMetric(t, s, "delivered", 50)
			})
		})
	}
}

func TestOverloadedReceiverRegainsItsConcurrency(t *testing.T) {
	withSender(t, slowly(status(429)), func(t *testing.T, s *Sender, r *receiver) {
		sendEvents(s, 100)
		// The first 16 answers count as one. Single requests follow at 2, 5, 10, 19, 36, 69 and 130 s.
		time.Sleep(190 * time.Second)
		attempts := 16 + 7
		wantAttempts(t, r, attempts)

		r.answer(slowly(status(200)))
		for _, atOnce := range []int{1, 2, 4, 8, 16, 16} {
			time.Sleep(time.Second)
			attempts += atOnce
			wantAttempts(t, r, attempts)
		}
	})
}

func TestLateAnswersDoNotShortenAPause(t *testing.T) {
	answers := []http.HandlerFunc{slowly(status(200)), slowly(status(429, "Retry-After", "1")), status(429, "Retry-After", "60")}
	var calls atomic.Int64
	withSender(t, func(w http.ResponseWriter, r *http.Request) {
		answers[min(calls.Add(1)-1, 2)](w, r)
	}, func(t *testing.T, s *Sender, r *receiver) {
		sendEvents(s, 10)
		time.Sleep(59 * time.Second)
		wantAttempts(t, r, 3)
	})
}

func TestEventsExpireWhileTheReceiverIsGone(t *testing.T) {
	withSender(t, status(410), func(t *testing.T, s *Sender, r *receiver) {
		sendEvents(s, 100)
		time.Sleep(24*time.Hour - 1)
		wantMetric(t, s, "pending_events", 100)
		time.Sleep(48 * time.Hour)
		wantMetric(t, s, "expired", 100)
		wantAttempts(t, r, 25)
		if !r.log.Contains("change or remove webhook.url") {
			t.Errorf("log: %s", &r.log)
		}

		r.answer(status(200))
		sendEvents(s, 1)
		wantMetric(t, s, "delivered", 1)
	})
}

func TestGoneDoesNotPauseANewURL(t *testing.T) {
	for name, gone := range map[string]http.HandlerFunc{"before the reload": status(410), "after the reload": slowly(status(410))} {
		t.Run(name, func(t *testing.T) {
			withSender(t, gone, func(t *testing.T, s *Sender, r *receiver) {
				sendEvents(s, 50)
				r.answer(status(200))
				s.Configure(Endpoint{URL: "http://127.0.0.1/other", SigningKey: testEndpoint.SigningKey})
				time.Sleep(2 * time.Second)
				wantMetric(t, s, "delivered", 50)
			})
		})
	}
}

func TestCloseSavesEventsDuringAPause(t *testing.T) {
	withSender(t, status(410), func(t *testing.T, s *Sender, r *receiver) {
		sendEvents(s, 50)
		testkit.Must(t, s.Close(t.Context()))
		wantAttempts(t, r, 1)

		r.answer(status(200))
		wantMetric(t, r.startSender(s.dataDir), "delivered", 50)
	})
}
