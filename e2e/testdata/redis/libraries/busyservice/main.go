// Busyservice is e2e/internal/busyservice with redis_rate in place of a node. It is the control of
// TestLongBusyApplication, and shows that a limiter can meet that test's requirements.
package main

import (
	"context"
	"crypto/sha512"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"
)

func main() {
	// The command line and the output follow "murmurate serve", so that one harness starts both.
	if len(os.Args) < 2 || os.Args[1] != "serve" {
		log.Fatal("usage: busyservice serve [flags]")
	}
	listen := flag.String("http", "", "the application's address")
	address := flag.String("redis", "", "the address of Redis")
	gossip := flag.String("gossip", "", "only printed")
	peer := flag.String("peer", "", "only printed")
	flag.String("name", "", "ignored")
	flag.String("join", "", "ignored")
	_ = flag.CommandLine.Parse(os.Args[2:]) // exits on an error

	// The pool has a connection for every request in progress.
	store := redis.NewClient(&redis.Options{Addr: *address, PoolSize: 200})
	http.Handle("POST /login", login(redis_rate.NewLimiter(store)))
	http.HandleFunc("POST /free", work)

	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("http %s\ngossip %s\npeer %s\nready\n", *listen, *gossip, *peer)
	server := &http.Server{ReadHeaderTimeout: 5 * time.Minute}
	log.Fatal(server.Serve(listener))
}

func login(limits *redis_rate.Limiter) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		verdict, err := limits.Allow(r.Context(), r.URL.Query().Get("user"), redis_rate.PerHour(4))
		if err != nil {
			log.Print(err)
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if verdict.Allowed == 0 {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		work(w, r)
	}
}

// work must hash as the other service does, because the test calibrates only one of them.
func work(w http.ResponseWriter, r *http.Request) {
	rounds, _ := strconv.Atoi(r.URL.Query().Get("rounds")) // none by default
	var digest [sha512.Size]byte
	for range rounds {
		digest = sha512.Sum512(digest[:])
	}
	_, _ = w.Write(digest[:]) // fails only if the caller has gone
}
