package pacer

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestPauseOfAResponse(t *testing.T) {
	t.Parallel()
	const s, spent = time.Second, "X-RateLimit-Remaining: 0\nX-RateLimit-Reset: "
	now := time.Unix(1_700_000_000, 0) // 2023-11-14 22:13:20 UTC
	openAI := func(unit, remaining, reset string) string {
		return fmt.Sprintf("x-ratelimit-remaining-%s: %s\nx-ratelimit-reset-%s: %s\n", unit, remaining, unit, reset)
	}
	anthropic := func(limit, remaining, second string) string {
		return fmt.Sprintf("anthropic-%s-remaining: %s\nanthropic-%s-reset: 2023-11-14T22:13:%sZ\n", limit, remaining, limit, second)
	}
	for _, test := range []struct {
		status  int
		header  string
		pause   time.Duration
		refused bool
	}{
		{403, "Retry-After: 7", 7 * s, true},
		{403, "X-RateLimit-Remaining: 1\nX-RateLimit-Reset: 9", 0, false},
		{403, spent + "1700000030", 30 * s, true},
		{429, spent + "30\nRetry-After: 2", 2 * s, true},
		{200, spent + "1700000030500", 30*s + s/2, false},
		{200, spent + "1.5", s + s/2, false},
		{200, spent + "2023-11-14T22:14:20Z", 60 * s, false},
		{200, spent + "1699999999", 0, false},
		{200, spent + "1699999945\nDate: Tue, 14 Nov 2023 22:12:20 GMT", 5 * s, false},
		{200, spent + "30\nAge: 20", 0, false},
		{429, spent + "NaN", 0, false},
		{429, spent + "-1", 0, false},
		{429, "Retry-After: " + strings.Repeat("9", 400), math.MaxInt64, true},
		{200, "Retry-After: 7", 0, false},
		{200, `RateLimit: "a";r=0;t=3, "b";r=1;t=99` + "\n" + `RateLimit: "c"; r=0; t=8`, 8 * s, false},
		{200, `RateLimit: "a;r=0;t=9,";r=5;t=1`, 0, false},
		{429, `RateLimit: "slots";r=0`, 0, false},
		{429, "RateLimit: limit=10, remaining=0, reset=4", 4 * s, true},
		{503, "RateLimit-Remaining: 0\nRateLimit-Reset: 6", 6 * s, true},

		{429, "Retry-After: 2.0", 2 * s, true},
		{429, "Retry-After: 5e-02", s / 20, true},
		{429, "Retry-After: 2023-11-14T22:13:25Z", 5 * s, true},
		{429, "Retry-After: Tue, 14 Nov 2023 22:12:25 GMT\nDate: Tue, 14 Nov 2023 22:12:20 GMT", 5 * s, true},
		{429, "Retry-After: 1.2.3", 0, false},
		{429, "Retry-After: Inf", 0, false},
		{429, "retry-after-ms: 1500\nRetry-After: 2", s + s/2, true},
		{503, "retry-after-ms: 250.0", s / 4, true},
		{429, "retry-after-ms: 0", 0, true},
		{429, "retry-after-ms: 0\nRetry-After: 2", 2 * s, true},
		{429, "retry-after-ms: -5\nRetry-After: 2", 2 * s, true},
		{429, "retry-after-ms: 1e999", math.MaxInt64, true},
		{200, "retry-after-ms: 1500", 0, false},

		{429, `RateLimit: "burst";a=0;w=45, "day";a=9;w=999`, 45 * s, true},
		{200, `RateLimit: "old";r=0;t=3, new;w=8;a=0;pk=:YQ==:`, 8 * s, false},
		{200, `RateLimit: "both";r=0;t=3;w=60`, 3 * s, false},
		{429, `RateLimit: "slots";a=0` + "\n" + `RateLimit-Policy: "slots";q=5;w=60`, 0, false},

		{429, openAI("requests", "0", "20ms") + openAI("tokens", "900", "6m0s"), s / 50, true},
		{200, openAI("requests", "0", "1s") + openAI("tokens", "0", "6m0.5s"), 360*s + s/2, false},
		{200, openAI("project-tokens", "0", "3s"), 3 * s, false},
		{429, openAI("tokens", "0", "6m0s") + "retry-after-ms: 500", s / 2, true},
		{429, openAI("tokens", "-1", "9s"), 0, false},
		{429, openAI("tokens", "0", "-9s"), 0, false},

		{429, anthropic("ratelimit-requests", "0", "25") + anthropic("ratelimit-tokens", "1000", "59"), 5 * s, true},
		{200, anthropic("ratelimit-input-tokens", "0", "30") + anthropic("ratelimit-output-tokens", "0", "50"), 30 * s, false},
		{200, anthropic("priority-input-tokens", "0", "30"), 0, false},

		{200, "X-Rate-Limit-Remaining: 0\nX-Rate-Limit-Reset: 1700000030", 30 * s, false},
		{429, "x-rate-limit-remaining: 0\nx-rate-limit-reset: 12", 12 * s, true},
		{200, "X-Rate-Limit-Remaining: 0\nX-Rate-Limit-Reset: 2023-11-14T22:13:25.0000000Z", 5 * s, false},
		{200, "X-Rate-Limit-Remaining: 1\nX-Rate-Limit-Reset: 12", 0, false},
		{200, "Rate-Limit-Remaining: 0\nRate-Limit-Reset: 12", 12 * s, false},
		{200, "X-Rate-Limit-Remaining-Minute: 0\nX-Rate-Limit-Reset-Minute: 12", 12 * s, false},
	} {
		response := &http.Response{StatusCode: test.status, Header: make(http.Header)}
		for line := range strings.SplitSeq(strings.TrimSpace(test.header), "\n") {
			name, value, _ := strings.Cut(line, ": ")
			response.Header.Add(name, value)
		}
		if pause, refused := pauseOf(response, now); pause != test.pause || refused != test.refused {
			t.Errorf("%d %q: got %v, %t; want %v, %t", test.status, test.header, pause, refused, test.pause, test.refused)
		}
	}
}
