package redis_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	goclient "github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/auditlog"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/servertest"
	"github.com/murmurate/murmurate/policy"
)

// These tests are here because this package's server has every way in that can change something.

const auditedConfig = listen + `
log: {level: error}
http:
  trusted_proxies: [127.0.0.1]
  tokens:
    - {name: shop, token: the-token-of-shop-for-this-test, role: check}
    - {name: help-desk, token: the-token-of-help-desk-for-this-test, role: support, policies: [plan, login, "inline:*"]}
    - {name: platform, token: the-token-of-platform-for-this-test, role: admin}
policies:
  - name: plan
    key: [attr:customer]
    store_keys: true
    limits:
      - {name: rate, algorithm: sliding_log, rate: 50/h}
      - {name: month, algorithm: quota, rate: 100/month}
    overrides: [{key: customer-2, blocked: true}]
  - name: login
    limits: [{algorithm: sliding_log, rate: 1/h}]
    cooldown: 1h
`

type audited struct {
	*servertest.Server
	t   *testing.T
	log testkit.Log
}

func startAudited(t *testing.T) *audited {
	a := &audited{Server: servertest.New(t, auditedConfig), t: t}
	a.Options.Settings["node.data_dir"] = t.TempDir()
	a.Options.LogOutput = &a.log
	a.Start()
	t.Cleanup(func() {
		if a.log.Contains("customer-") || a.log.Contains("the-token") {
			t.Errorf("the log has a key or a token:\n%s", &a.log)
		}
	})
	return a
}

func tokenOf(name string) string { return "the-token-of-" + name + "-for-this-test" }

// post is send for a request that must succeed.
func (a *audited) post(caller, path, body string) {
	a.t.Helper()
	if status, answer := a.send(caller, path, body); status != http.StatusOK && status != http.StatusTooManyRequests {
		a.t.Fatalf("%s %s: %s", path, body, answer)
	}
}

// send sends a request as a proxy does for a client at 203.0.113.9.
func (a *audited) send(caller, path, body string) (status int, answer string) {
	a.t.Helper()
	r := testkit.Value(http.NewRequestWithContext(a.t.Context(), http.MethodPost, a.URL()+path, strings.NewReader(body)))
	r.Header.Set("Authorization", "Bearer "+tokenOf(caller))
	r.Header.Set("X-Forwarded-For", "203.0.113.9")
	r.Close = true
	response := testkit.Value(http.DefaultClient.Do(r))
	defer response.Body.Close()
	return response.StatusCode, string(testkit.Value(io.ReadAll(response.Body)))
}

func (a *audited) goClient(caller string) *goclient.Client {
	c := testkit.Value(goclient.New(goclient.Options{Addresses: []string{a.URL()}, Token: tokenOf(caller), Timeout: testkit.Timeout}))
	a.t.Cleanup(func() { _ = c.Close(a.t.Context()) })
	return c
}

// want checks that exactly one line matches a text in which "..." stands for anything.
func (a *audited) want(line string) {
	a.t.Helper()
	pattern := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*"))
	if n := len(pattern.FindAllString(a.log.String(), -1)); n != 1 {
		a.t.Errorf("%d lines match %s in:\n%s", n, line, &a.log)
	}
}

func TestAuditLogSaysWhoChangedWhat(t *testing.T) {
	t.Parallel()
	a := startAudited(t)
	const first = `{"policy":"plan","key":"customer-1",`
	a.post("shop", "/v1/check", `{"policy":"login","key":"customer-1"}`)
	a.post("shop", "/v1/check", `{"policy":"login","key":"customer-1"}`)
	for _, step := range []struct{ caller, path, body, want string }{
		{"shop", "/v1/adjust", first + `"cost":30}`, `"usage adjusted" ... cost=30 repeated=false new=rate:30/50,month:30/100`},
		{"platform", "/v1/adjust", first + `"costs":{"month":-5}}`, `"usage adjusted" ... costs=month:-5 repeated=false new=...month:25/100`},
		{"help-desk", "/v1/reset", first[:len(first)-1] + `}`, `"counters reset" ... old=rate:30/50,month:25/100 kept=month`},
		{"platform", "/v1/reset", first + `"limit":"month"}`, `"counters reset" ... limit=month old=rate:0/50,month:25/100 cleared=month:25`},
		{"help-desk", "/v1/reset", `{"policy":"login","key":"customer-1"}`, `"counters reset" policy=login ... old=banned-or-paused`},
		{"shop", "/v1/pause", first + `"for_ms":90000}`, `"key paused" policy=plan fingerprint=fp:... for=1m30s`},
		{
			"help-desk", "/v1/overrides/set", first + `"limits":[{"name":"month","rate":"200/month"}],"note":"ticket 81"}`,
			`"override set" policy=plan ... old=none new=month:200/month,algorithm:quota,align:calendar note="ticket 81"`,
		},
		{
			"help-desk", "/v1/overrides/set", first + `"limits":[{"name":"month","rate":"+50"}],"expires_in":"1h"}`,
			`"override set" ... layer=true expires_in=... old=month:200/month,algorithm:quota,align:calendar new=month:+50`,
		},
		{"help-desk", "/v1/overrides/remove", first + `"layer":true}`, `"override removed" ... old=month:+50`},
		{"help-desk", "/v1/overrides/set", first + `"blocked":true}`, `"override set" ... replaced=1 old=month:200/month,algorithm:quota,align:calendar new=blocked`},
		{
			"platform", "/v1/overrides/set", first + `"limits":[{"name":"month","rate":"9/month","algorithm":"fixed_window","anchor":15}]}`,
			`old=blocked new=month:9/month,algorithm:fixed_window,align:calendar,anchor:15`,
		},
		{"platform", "/v1/overrides/set", `{"policy":"plan","key":"customer-2","unlimited":true}`, `old="blocked (configured)" new=unlimited`},
	} {
		a.post(step.caller, step.path, step.body)
		a.want(step.want + " caller=" + step.caller + " client=203.0.113.9 remote=127.0.0.1:")
	}

	platform := a.goClient("platform")
	testkit.Value(platform.Pause(t.Context(), policy.Request{Policy: "plan", Key: "customer-3"}, time.Hour))
	a.want(`"key paused" policy=plan fingerprint=fp:... for=1h0m0s caller=platform client=127.0.0.1`)
	testkit.Value(platform.Adjust(t.Context(), policy.Adjustment{Target: policy.Target{Policy: "plan", Key: "customer-4"}, Cost: 7}))
	a.want(`"usage adjusted" ... cost=7 ... caller=platform client=127.0.0.1`)

	redis := dial(t, a.Server, nil)
	redis.expect("AUTH "+tokenOf("platform"), "+OK")
	for command, want := range map[string]string{
		"FLUSHDB":      `"Redis keys flushed" command=FLUSHDB database=0`,
		"FLUSHALL":     `"Redis keys flushed" command=FLUSHALL`,
		"SCRIPT FLUSH": `"Redis scripts flushed" command="SCRIPT FLUSH"`,
	} {
		redis.expect(command, "+OK")
		a.want(want + " caller=platform client=127.0.0.1 remote=127.0.0.1:")
	}
}

func TestApplicationsDoNotFloodTheAuditLog(t *testing.T) {
	t.Parallel()
	const calls = 3 * auditlog.SingleLines
	a := startAudited(t)
	shop := a.goClient("shop")
	limiter := httpapi.NewLimiter(a.goClient("help-desk"), "sms", "3/h")
	redis := dial(t, a.Server, nil)
	redis.expect("AUTH "+tokenOf("shop"), "+OK")
	for i := range calls {
		key := fmt.Sprint("customer-1", i)
		testkit.Value(shop.Pause(t.Context(), policy.Request{Policy: "login", Key: key}, time.Second))
		a.post("shop", "/v1/adjust", `{"policy":"plan","key":"`+key+`","cost":1000}`)
		a.post("platform", "/v1/adjust", `{"policy":"plan","key":"`+key+`","cost":1}`)
		testkit.Must(t, limiter.Reset(t.Context(), key))
		redis.expect("DEL "+key, ":0")
	}
	testkit.Must(t, a.Close())

	summed := calls - auditlog.SingleLines
	a.want(fmt.Sprintf(`"key paused" policy=login calls=%d since=... caller=shop`, summed))
	a.want(fmt.Sprintf(`"usage adjusted" policy=plan calls=%d cost=%d since=... caller=shop`, summed, 1000*summed))
	a.want(fmt.Sprintf(`"counters reset" policy=inline:sms calls=%d since=... caller=help-desk`, summed))
	for caller, want := range map[string]int{"shop": 2 * (auditlog.SingleLines + 1), "help-desk": auditlog.SingleLines + 1, "platform": calls} {
		if got := len(a.log.Lines("caller=" + caller)); got != want {
			t.Errorf("%s has %d lines, want %d", caller, got, want)
		}
	}
}

func TestSupportCannotMoveDurableUsage(t *testing.T) {
	t.Parallel()
	a := startAudited(t)
	const key = `{"policy":"plan","key":"customer-1",`
	a.post("shop", "/v1/check", key+`"cost":7}`)
	month := func(settings string) string { return `"limits":[{"name":"month",` + settings + `}]` }
	wantStatus := func(want int, override string) {
		t.Helper()
		if status, answer := a.send("help-desk", "/v1/overrides/set", key+override+"}"); status != want {
			t.Errorf("%s: status %d, want %d: %s", override, status, want, answer)
		}
	}

	for _, override := range []string{
		month(`"rate":"100/month","algorithm":"fixed_window"`),
		month(`"rate":"100/day","algorithm":"token_bucket"`),
		month(`"rate":"100/year"`) + `,"expires_in":"1h"`,
		month(`"rate":"100/month","anchor":15`),
		month(`"rate":"100/month","timezone":"Asia/Tokyo"`),
	} {
		wantStatus(http.StatusForbidden, override)
	}
	for _, override := range []string{
		month(`"rate":"200/month","algorithm":"quota","soft":true`),
		month(`"rate":"+5"`),
		`"limits":[{"name":"rate","rate":"9/s","algorithm":"token_bucket"}]`,
		`"unlimited":true,"expires_in":"1h"`,
		`"blocked":true`,
	} {
		wantStatus(http.StatusOK, override)
	}
	a.post("help-desk", "/v1/overrides/set", `{"policy":"login","key":"customer-1","unlimited":true}`)

	// The counter that an administrator has given the key is then the one to keep.
	a.post("platform", "/v1/overrides/set", key+month(`"rate":"100/month","algorithm":"fixed_window","anchor":15`)+"}")
	if _, answer := a.send("platform", "/v1/peek", key[:len(key)-1]+"}"); strings.Contains(answer, `"remaining":93`) {
		t.Errorf("another algorithm has kept the usage, so it needs no admin: %s", answer)
	}
	wantStatus(http.StatusOK, month(`"rate":"200/month"`)+`,"expires_in":"1h"`)
	wantStatus(http.StatusOK, month(`"rate":"+5"`))
	wantStatus(http.StatusForbidden, month(`"rate":"200/month"`))
}
