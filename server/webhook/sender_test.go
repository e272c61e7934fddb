package webhook

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

var testEndpoint = Endpoint{URL: "http://127.0.0.1/hooks/private-path", SigningKey: []byte("twenty-four bytes of key")}

// receiver is an in-memory endpoint that verifies every request.
type receiver struct {
	t   *testing.T
	log testkit.Log

	mu       sync.Mutex
	handler  http.HandlerFunc // nil: connections are refused
	attempts int
	bodies   []string // of the accepted requests
}

func status(code int, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if header != nil {
			w.Header().Set(header[0], header[1])
		}
		w.WriteHeader(code)
	}
}

func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func (r *receiver) RoundTrip(request *http.Request) (*http.Response, error) {
	body := testkit.Value(io.ReadAll(request.Body))
	if err := testkit.Value(standardwebhooks.NewWebhookRaw(testEndpoint.SigningKey)).Verify(body, request.Header); err != nil {
		r.t.Errorf("signature: %v", err)
	}
	r.mu.Lock()
	r.attempts++
	handler := r.handler
	r.mu.Unlock()
	if handler == nil {
		return nil, errors.New("connection refused")
	}
	w := httptest.NewRecorder()
	handler(w, request)
	if request.Context().Err() != nil {
		return nil, request.Context().Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if w.Code < 300 {
		r.bodies = append(r.bodies, string(body))
	}
	return w.Result(), nil
}

func (r *receiver) answer(h http.HandlerFunc) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handler = h
}

// seen waits for the sender to block, and returns what has arrived.
func (r *receiver) seen() (attempts int, bodies []string) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.attempts, r.bodies
}

func (r *receiver) startSender(dir string) *Sender {
	s := New(Options{Endpoint: testEndpoint, DataDir: dir, Transport: r, Logger: r.log.Logger()})
	s.Start()
	r.t.Cleanup(func() {
		s.stop()
		<-s.stopped
	})
	return s
}

func withSender(t *testing.T, h http.HandlerFunc, test func(t *testing.T, s *Sender, r *receiver)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{t: t, handler: h}
		test(t, r.startSender(t.TempDir()), r)
	})
}

func event(id int) policy.ThresholdEvent {
	return policy.ThresholdEvent{ID: fmt.Sprint("evt_", id), Time: time.Now(), Key: "customer-7"}
}

// wantMetric compares the sample with the given result label, or with the given end of its name.
func wantMetric(t *testing.T, s *Sender, name string, want float64) {
	t.Helper()
	synctest.Wait()
	for _, sample := range samplesOf(s) {
		if (sample.LabelValue == name || strings.HasSuffix(sample.Name, name)) && sample.Value == want {
			return
		}
	}
	t.Errorf("%s is not %v in %+v", name, want, samplesOf(s))
}

func TestBody(t *testing.T) {
	withSender(t, status(204), func(t *testing.T, s *Sender, r *receiver) {
		s.Threshold(policy.ThresholdEvent{
			ID: "evt_1", Time: time.Now(), Policy: "llm", Limit: "budget", Threshold: 80, Used: 199_600_105, Count: 249_500_000,
			Unit: "micro-usd", Currency: "usd", PeriodStart: time.Now(), PeriodEnd: time.Now().AddDate(0, 1, 0), Fingerprint: "fp:1", Key: "hidden",
		})
		synctest.Wait()
		s.Configure(Endpoint{URL: testEndpoint.URL, SigningKey: testEndpoint.SigningKey, IncludeKeys: true})
		s.Threshold(policy.ThresholdEvent{
			ID: "evt_2", Time: time.Now(), Policy: "credits", Limit: "credits", Threshold: 100, Used: 5, Count: 5,
			Unit: "images", Shadow: true, Fingerprint: "fp:2", Key: `ü"`,
		})
		const start = `{"type":"limit.threshold_crossed","timestamp":"2000-01-01T00:00:00Z","data":`
		const want = start + `{"id":"evt_1","policy":"llm","limit":"budget","threshold":80,"used":199600105,"count":249500000,"unit":"micro-usd",` +
			`"money":{"currency":"usd","used":"199.600105","limit":"249.50"},"period_start":"2000-01-01T00:00:00Z","period_end":"2000-02-01T00:00:00Z","fingerprint":"fp:1"}}` +
			start + `{"id":"evt_2","policy":"credits","limit":"credits","threshold":100,"used":5,"count":5,"unit":"images","shadow":true,"fingerprint":"fp:2","key":"ü\""}}`
		if _, bodies := r.seen(); strings.Join(bodies, "") != want {
			t.Errorf("got  %s\nwant %s", strings.Join(bodies, ""), want)
		}
	})
}

func TestRetriesUntilTheReceiverRecovers(t *testing.T) {
	for name, failure := range map[string]http.HandlerFunc{
		"down": nil, "hanging": hang, "500": status(500), "401": status(401), "redirect": status(307, "Location", "/elsewhere"),
	} {
		t.Run(name, func(t *testing.T) {
			withSender(t, failure, func(t *testing.T, s *Sender, r *receiver) {
				s.Threshold(event(1))
				s.Threshold(event(1))
				time.Sleep(time.Hour)
				// Ten waits add up to at most 1,023 s, and the later ones are 450 to 600 s.
				if attempts, _ := r.seen(); attempts < 14 || attempts > 17 {
					t.Errorf("%d attempts in an hour", attempts)
				}
				wantMetric(t, s, "age_seconds", 3600)
				r.answer(status(200))
				time.Sleep(11 * time.Minute)
				wantMetric(t, s, "delivered", 1)
				wantMetric(t, s, "pending_events", 0)
				if !r.log.Contains("webhook delivery failed") || r.log.Contains("private-path") || r.log.Contains("customer-7") {
					t.Errorf("log: %s", &r.log)
				}
			})
		})
	}
}

func TestRetryAfter(t *testing.T) {
	for header, want := range map[string]time.Duration{"90": 90 * time.Second, "Sat, 01 Jan 2000 00:02:00 GMT": 2 * time.Minute, "999999": time.Hour} {
		t.Run(header, func(t *testing.T) {
			withSender(t, status(429, "Retry-After", header), func(t *testing.T, s *Sender, _ *receiver) {
				s.Threshold(event(1))
				time.Sleep(want - 1)
				wantMetric(t, s, "failures_total", 1)
				time.Sleep(time.Nanosecond)
				wantMetric(t, s, "failures_total", 2)
			})
		})
	}
}

func TestFailingEventBlocksNoOtherAndExpires(t *testing.T) {
	withSender(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Webhook-Id") == "evt_0" {
			hang(w, r)
		}
	}, func(t *testing.T, s *Sender, _ *receiver) {
		for i := range 100 {
			s.Threshold(event(i))
		}
		wantMetric(t, s, "delivered", 99)
		time.Sleep(24*time.Hour - time.Second)
		wantMetric(t, s, "pending_events", 1)
		time.Sleep(11 * time.Minute)
		wantMetric(t, s, "expired", 1)
	})
}

func TestQueueIsBounded(t *testing.T) {
	withSender(t, hang, func(t *testing.T, s *Sender, _ *receiver) {
		for i := range 20_003 {
			s.Threshold(event(i))
		}
		wantMetric(t, s, "dropped", 3)
		s.Configure(Endpoint{})
		s.Threshold(event(-1))
		time.Sleep(time.Minute)
		wantMetric(t, s, "dropped", 20_003)
	})
}

func TestNewURLAndCloseRetryAtOnce(t *testing.T) {
	withSender(t, nil, func(t *testing.T, s *Sender, r *receiver) {
		s.Threshold(event(1))
		synctest.Wait()
		s.Configure(Endpoint{URL: "http://127.0.0.1/other", SigningKey: testEndpoint.SigningKey})
		wantMetric(t, s, "failures_total", 2)
		r.answer(status(200))
		testkit.Must(t, s.Close(t.Context()))
		wantMetric(t, s, "delivered", 1)
	})
}

func TestSavedEventsAreSentAfterARestart(t *testing.T) {
	withSender(t, hang, func(t *testing.T, s *Sender, r *receiver) {
		s.Threshold(event(1))
		time.Sleep(6 * time.Second)
		saved := testkit.Value(os.ReadFile(filepath.Join(s.dataDir, fileName)))
		if strings.Contains(string(saved), "customer-7") {
			t.Errorf("the file has the key: %s", saved)
		}
		crashed := t.TempDir()
		testkit.Must(t, os.WriteFile(filepath.Join(crashed, fileName), []byte("damaged\n{}\n"+string(saved)+`{"type":`), 0o600))
		s.Threshold(event(2))
		testkit.Must(t, s.Close(t.Context()))

		r.answer(status(200))
		for dir, want := range map[string]float64{crashed: 1, s.dataDir: 2} {
			next := r.startSender(dir)
			wantMetric(t, next, "delivered", want)
			testkit.Must(t, next.Close(t.Context()))
			if left := testkit.Value(os.ReadDir(dir)); len(left) > 0 {
				t.Errorf("files are left: %v", left)
			}
		}
		if len(r.log.Lines("cannot read all saved")) != 1 {
			t.Errorf("log: %s", &r.log)
		}
	})
}

func TestSavedEventIsNotRepeatedWhenItsOwnerOffersIt(t *testing.T) {
	withSender(t, status(500), func(t *testing.T, s *Sender, r *receiver) {
		saved := event(1)
		s.TrackThreshold(saved, func() { t.Error("done although the receiver is down") })
		testkit.Must(t, s.Close(t.Context()))

		r.answer(status(200))
		next := r.startSender(s.dataDir)
		defer next.Close(t.Context())
		time.Sleep(time.Second)
		done := make(chan struct{})
		next.TrackThreshold(saved, func() { close(done) })
		<-done
		wantMetric(t, next, "delivered", 1)

		next.TrackThreshold(event(1), func() {}) // crossed again after a reset
		wantMetric(t, next, "delivered", 2)
	})
}
