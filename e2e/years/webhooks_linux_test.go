package years

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// crossing identifies the one event that a customer's month may have.
type crossing struct {
	Key         string    `json:"key"`
	PeriodStart time.Time `json:"period_start"`
}

// webhooks receives the events on loopback, and compares them with those that the books call for.
type webhooks struct {
	t   *testing.T
	url string

	mu       sync.Mutex
	expected map[crossing]bool
	received map[crossing]string // the ID of each event
	repeats  int
}

func newWebhooks(t *testing.T) *webhooks {
	w := &webhooks{t: t, expected: map[crossing]bool{}, received: map[crossing]string{}}
	server := httptest.NewServer(http.HandlerFunc(w.receive))
	t.Cleanup(server.Close)
	w.url = server.URL
	return w
}

func (w *webhooks) receive(_ http.ResponseWriter, r *http.Request) {
	var event struct{ Data crossing }
	if json.NewDecoder(r.Body).Decode(&event) != nil {
		return // a node that stops can break off a request; awaitExpected fails unless another sends the event
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	id := r.Header.Get("webhook-id")
	if earlier, ok := w.received[event.Data]; ok {
		w.repeats++
		if id != earlier {
			w.t.Errorf("the event %+v came with two IDs", event.Data)
		}
	}
	w.received[event.Data] = id
}

func (w *webhooks) expect(c crossing) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expected[c] = true
}

// awaitExpected waits for all expected events, and requires that no other has come.
func (w *webhooks) awaitExpected() {
	testkit.Eventually(w.t, "all webhooks", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		for c := range w.expected {
			if _, ok := w.received[c]; !ok {
				return false
			}
		}
		return true
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.received {
		if !w.expected[c] {
			w.t.Errorf("the books do not call for the event %+v", c)
		}
	}
}

func (w *webhooks) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return fmt.Sprintf("%d webhooks and %d repeats", len(w.received), w.repeats)
}
