// Redisrate is the usual alternative: redis_rate behind net/http, with the body of a check.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net/http"
	"strconv"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:7398", "address to serve on")
	addr := flag.String("redis", "127.0.0.1:6379", "address of Redis")
	count := flag.Int("count", 100, "checks of a key in a period")
	period := flag.Duration("period", time.Minute, "of the limit")
	flag.Parse()
	client := redis.NewClient(&redis.Options{Addr: *addr, PoolSize: 32})
	http.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if err := client.Ping(r.Context()).Err(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	http.Handle("POST /v1/check", check(redis_rate.NewLimiter(client), redis_rate.Limit{Rate: *count, Burst: *count, Period: *period}))
	log.Fatal((&http.Server{Addr: *listen, ReadHeaderTimeout: 5 * time.Second}).ListenAndServe())
}

func check(limiter *redis_rate.Limiter, limit redis_rate.Limit) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var asked struct{ Key string }
		if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		got, err := limiter.Allow(r.Context(), asked.Key, limit)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Ratelimit-Remaining", strconv.Itoa(got.Remaining))
		_, _ = fmt.Fprintf(w, `{"allowed":%t,"remaining":%d,"source":"owner"}`, got.Allowed > 0, got.Remaining)
	}
}
