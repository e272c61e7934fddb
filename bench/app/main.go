// App is a net/http application that limits its requests by their headers: with an embedded node,
// or with redis_rate if -redis is set. Both send the same headers and the same body. With -local it
// has a one-line limit that counts in this process instead.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"math"
	"net/http"
	"net/http/pprof"
	"strconv"
	"strings"
	"time"

	"github.com/go-chi/httprate"
	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/server"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:7397", "address to serve on")
	config := flag.String("config", "", "configuration file of the embedded node")
	addr := flag.String("redis", "", "address of Redis")
	count := flag.Int("count", 100, "with -redis or -local, requests of a key in a period")
	period := flag.Duration("period", time.Minute, "with -redis or -local, the period of the limit")
	headers := flag.String("headers", "X-Api-Key", "with -redis, the headers that each have a limit")
	local := flag.String("local", "", "the library that counts in this process: Limit or httprate")
	flag.Parse()

	var app http.Handler = http.HandlerFunc(search)
	switch {
	case *local == "Limit":
		app = murmurate.Limit(fmt.Sprint(*count, "/", *period), httpapi.WithKey(httpapi.ByHeader("X-Api-Key")))(app)
	case *local == "httprate":
		app = httprate.LimitBy(*count, *period, func(r *http.Request) (string, error) { return r.Header.Get("X-Api-Key"), nil })(app)
	case *addr != "":
		client := redis.NewClient(&redis.Options{Addr: *addr, PoolSize: 32})
		app = limitWithRedis(redis_rate.NewLimiter(client), redis_rate.Limit{Rate: *count, Burst: *count, Period: *period}, strings.Split(*headers, ","), app)
	default:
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

// limitWithRedis asks for one header after another, because a call of redis_rate takes one key. It stops at a denial.
func limitWithRedis(limiter *redis_rate.Limiter, limit redis_rate.Limit, headers []string, next http.Handler) http.HandlerFunc {
	count := strconv.Itoa(limit.Rate)
	var policies []string
	for _, name := range headers {
		policies = append(policies, `"`+name+`";q=`+count+";w="+seconds(limit.Period))
	}
	policy := strings.Join(policies, ", ")
	return func(w http.ResponseWriter, r *http.Request) {
		var closest *redis_rate.Result
		states := make([]string, 0, 3)
		for _, name := range headers {
			got, err := limiter.Allow(r.Context(), name+r.Header.Get(name), limit)
			if err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
				return
			}
			states = append(states, `"`+name+`";r=`+strconv.Itoa(got.Remaining)+";t="+seconds(got.ResetAfter))
			if closest == nil || got.Remaining <= closest.Remaining {
				closest = got
			}
			if got.Allowed == 0 {
				break
			}
		}
		h := w.Header()
		h.Set("Ratelimit", strings.Join(states, ", "))
		h.Set("Ratelimit-Limit", count)
		h.Set("Ratelimit-Policy", policy)
		h.Set("Ratelimit-Remaining", strconv.Itoa(closest.Remaining))
		h.Set("Ratelimit-Reset", seconds(closest.ResetAfter))
		if closest.Allowed == 0 {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		next.ServeHTTP(w, r)
	}
}

func seconds(d time.Duration) string { return strconv.Itoa(int(math.Ceil(d.Seconds()))) }
