// App is a net/http application that limits its requests by API key: with an embedded node,
// or with redis_rate if -redis is set. Both send the same headers and the same body.
package main

import (
	"context"
	"flag"
	"io"
	"log"
	"math"
	"net/http"
	"net/http/pprof"
	"strconv"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate/server"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:7397", "address to serve on")
	config := flag.String("config", "", "configuration file of the embedded node")
	addr := flag.String("redis", "", "address of Redis")
	count := flag.Int("count", 100, "with -redis, requests of a key in a period")
	period := flag.Duration("period", time.Minute, "with -redis, the period of the limit")
	flag.Parse()

	var app http.Handler = http.HandlerFunc(search)
	if *addr != "" {
		client := redis.NewClient(&redis.Options{Addr: *addr, PoolSize: 32})
		app = limitWithRedis(redis_rate.NewLimiter(client), redis_rate.Limit{Rate: *count, Burst: *count, Period: *period}, app)
	} else {
		limits, err := server.Start(context.Background(), server.Options{File: *config, Profiler: http.HandlerFunc(pprof.Profile)})
		if err != nil {
			log.Fatal(err)
		}
		app = limits.Middleware()(app)
	}
	log.Fatal((&http.Server{Addr: *listen, Handler: app, ReadHeaderTimeout: 5 * time.Second}).ListenAndServe())
}

func search(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, `{"results":[]}`)
}

func limitWithRedis(limiter *redis_rate.Limiter, limit redis_rate.Limit, next http.Handler) http.HandlerFunc {
	count := strconv.Itoa(limit.Rate)
	policy := `"default";q=` + count + ";w=" + seconds(limit.Period)
	return func(w http.ResponseWriter, r *http.Request) {
		got, err := limiter.Allow(r.Context(), r.Header.Get("X-Api-Key"), limit)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		h, remaining, reset := w.Header(), strconv.Itoa(got.Remaining), seconds(got.ResetAfter)
		h.Set("Ratelimit", `"default";r=`+remaining+";t="+reset)
		h.Set("Ratelimit-Limit", count)
		h.Set("Ratelimit-Policy", policy)
		h.Set("Ratelimit-Remaining", remaining)
		h.Set("Ratelimit-Reset", reset)
		if got.Allowed == 0 {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		next.ServeHTTP(w, r)
	}
}

func seconds(d time.Duration) string { return strconv.Itoa(int(math.Ceil(d.Seconds()))) }
