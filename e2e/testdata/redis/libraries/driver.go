// Libraries runs the Go libraries for TestRedisLibraries. e2e/clients/redislibdrivers_test.go has the protocol.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"
	"github.com/throttled/throttled/v2"
	throttledstore "github.com/throttled/throttled/v2/store/goredisstore.v9"
	"github.com/ulule/limiter/v3"
	ululestore "github.com/ulule/limiter/v3/drivers/store/redis"
)

// library decides one call.
type library func(ctx context.Context, key string, limit int, window time.Duration) (admitted bool, err error)

func redisRate(client *redis.Client) library {
	return func(ctx context.Context, key string, limit int, window time.Duration) (bool, error) {
		got, err := redis_rate.NewLimiter(client).Allow(ctx, key, redis_rate.Limit{Rate: limit, Burst: limit, Period: window})
		return err == nil && got.Allowed > 0, err
	}
}

func ulule(client *redis.Client) library {
	store := must(ululestore.NewStore(client))
	return func(ctx context.Context, key string, limit int, window time.Duration) (bool, error) {
		got, err := limiter.New(store, limiter.Rate{Limit: int64(limit), Period: window}).Get(ctx, key)
		return !got.Reached, err
	}
}

func throttledGCRA(client *redis.Client) library {
	store := must(throttledstore.NewCtx(client, ""))
	return func(ctx context.Context, key string, limit int, window time.Duration) (bool, error) {
		gcra := must(throttled.NewGCRARateLimiterCtx(store, throttled.RateQuota{MaxRate: throttled.PerDuration(limit, window), MaxBurst: limit - 1}))
		for {
			// It gives up after losing ten races for the key, on Redis too.
			limited, _, err := gcra.RateLimitCtx(ctx, key, 1)
			if err == nil || !strings.HasSuffix(err.Error(), "after 10 attempts") {
				return !limited, err
			}
		}
	}
}

func main() {
	client := redis.NewClient(&redis.Options{Addr: os.Args[1]})
	libraries := map[string]library{"redis_rate": redisRate(client), "ulule": ulule(client), "throttled": throttledGCRA(client)}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var name, key string
		var limit, seconds, calls int
		must(fmt.Sscan(lines.Text(), &name, &key, &limit, &seconds, &calls))
		results := make([]any, calls)
		var running sync.WaitGroup
		for i := range results {
			running.Go(func() {
				var err error
				results[i], err = libraries[name](context.Background(), key, limit, time.Duration(seconds)*time.Second)
				if err != nil {
					results[i] = err.Error()
				}
			})
		}
		running.Wait()
		fmt.Printf("%s\n", must(json.Marshal(results)))
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
