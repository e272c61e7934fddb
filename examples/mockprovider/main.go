// Mockprovider stands in for the third-party APIs that the guides call.
package main

import (
	"fmt"
	"log"
	"math"
	"net/http"
	"sync"
	"time"

	"github.com/murmurate/murmurate/examples/internal/demo"
)

func main() {
	mux := http.NewServeMux()
	mux.Handle("POST /v1/chat/completions", new(chatAPI))
	mux.Handle("POST /v1/responses", new(responsesAPI))
	mux.Handle("POST /v1/messages", new(messagesAPI))
	mux.Handle("GET /v1/items", new(items))
	if err := demo.Serve(mux); err != nil {
		log.Fatal(err)
	}
}

// items refuses all calls for two seconds, beginning with the third. It prints each status.
type items struct {
	mu     sync.Mutex
	calls  int
	resume time.Time
}

func (s *items) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls++; s.calls == 3 {
		s.resume = time.Now().Add(2 * time.Second)
	}
	status := http.StatusOK
	if wait := time.Until(s.resume); wait > 0 {
		status = http.StatusTooManyRequests
		w.Header().Set("Retry-After", fmt.Sprint(math.Ceil(wait.Seconds())))
	}
	fmt.Printf("call %d: %d\n", s.calls, status)
	w.WriteHeader(status)
}
