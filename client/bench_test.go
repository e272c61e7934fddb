package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// BenchmarkBatching compares the client with one POST /v1/check for each check, over kept-alive
// connections to the same node. The node runs in the same process.
func BenchmarkBatching(b *testing.B) {
	_, api := startAPI(b, policy.Policy{Name: "api", Limits: []limiter.Limit{limiter.PerSecond(1_000_000)}})
	address := serve(b, api)
	for _, callers := range []int{1, 256} {
		b.Run("callers="+strconv.Itoa(callers), func(b *testing.B) {
			c := connect(b, client.Options{}, address)
			plain := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers}}
			defer plain.CloseIdleConnections()
			single := rate(b, callers, func(key string) error { return postCheck(b.Context(), plain, address, key) })
			b.ResetTimer()
			batched := rate(b, callers, func(key string) error {
				_, err := c.Allow(b.Context(), "api", key)
				return err
			})
			b.ReportMetric(single, "single/s")
			b.ReportMetric(batched, "client/s")
			b.ReportMetric(batched/single, "ratio")
		})
	}
}

// rate returns the checks a second of callers that share b.N checks.
func rate(b *testing.B, callers int, check func(key string) error) float64 {
	var next atomic.Int64
	var all sync.WaitGroup
	began := time.Now()
	for i := range callers {
		all.Go(func() {
			for key := "user:" + strconv.Itoa(i); next.Add(1) <= int64(b.N); {
				if err := check(key); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	return float64(b.N) / time.Since(began).Seconds()
}

func postCheck(ctx context.Context, via *http.Client, address, key string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, address+"/v1/check", strings.NewReader(`{"policy":"api","key":"`+key+`"}`))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+checkToken)
	response, err := via.Do(r)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(response.Body)
	var d struct{ Allowed bool }
	if err := errors.Join(err, response.Body.Close(), json.Unmarshal(body, &d)); err != nil || d.Allowed {
		return err
	}
	return errors.New(response.Status)
}
