// Mockprovider stands in for the third-party APIs that the guides call.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/murmurate/murmurate/examples/internal/demo"
)

func main() {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/chat/completions", complete)
	mux.Handle("GET /v1/items", new(items))
	if err := demo.Serve(mux); err != nil {
		log.Fatal(err)
	}
}

// complete streams the prompt back, one word for each token, and then the usage.
func complete(w http.ResponseWriter, r *http.Request) {
	var request struct{ Messages []struct{ Content string } }
	if json.NewDecoder(r.Body).Decode(&request) != nil || len(request.Messages) != 1 || request.Messages[0].Content == "" {
		http.Error(w, "send one message with content", http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	send := func(format string, args ...any) {
		_, _ = fmt.Fprintf(w, "data: "+format+"\n\n", args...)
		_ = http.NewResponseController(w).Flush()
	}
	words := strings.Fields(request.Messages[0].Content)
	for _, word := range words {
		text, _ := json.Marshal(word + " ") // a string always encodes
		send(`{"choices":[{"delta":{"content":%s}}]}`, text)
		time.Sleep(50 * time.Millisecond)
	}
	send(`{"choices":[],"usage":{"prompt_tokens":%d,"completion_tokens":%[1]d}}`, len(words))
	send("[DONE]")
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
