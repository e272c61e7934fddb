// Mockprovider stands in for the third-party APIs that the guides call.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"math"
	"net"
	"net/http"
	"os"
	"sync"
	"time"
)

func main() {
	mux := http.NewServeMux()
	mux.Handle("POST /v1/chat/completions", new(chatAPI))
	mux.Handle("POST /v1/responses", new(responsesAPI))
	mux.Handle("POST /v1/messages", new(messagesAPI))
	mux.Handle("GET /v1/items", new(items))

	address := "127.0.0.1:" + cmp.Or(os.Getenv("PORT"), "8080")
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", address)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("serving on", listener.Addr())

	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	log.Fatal(server.Serve(listener))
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
	s.calls++
	if s.calls == 3 {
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
