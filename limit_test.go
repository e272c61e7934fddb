package murmurate_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/httpapi/routescope"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestLimitNeverAdmitsMoreThanItsCountInAPeriod(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		app := testnode.Start(t, murmurate.Options{}).Limit("5/min")(welcome)
		time.Sleep(57 * time.Second) // a fixed window would end during the first five
		for second := range 180 {
			if second%60 < 5 {
				wantStatuses(t, app, "GET / 200")
			} else {
				wantStatuses(t, app, "GET / 429")
			}
			time.Sleep(time.Second + time.Millisecond)
		}
	})
}

func TestLimitShowsOnlyThePatternInHeaders(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.Handle("POST /login", murmurate.Limit("5/min")(welcome))
	w := httptest.NewRecorder()
	mux.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/login", nil))
	got := w.Header().Get("RateLimit-Policy")
	if !regexp.MustCompile(`^"POST-login-[0-9a-f]+";q=5;w=60$`).MatchString(got) {
		t.Errorf("RateLimit-Policy is %s", got)
	}
}

func TestLimitCanCountOnlyFailures(t *testing.T) {
	t.Parallel()
	failures := httpapi.WithCostAfter(func(status int, _ http.Header, _ int64, _ time.Duration) int64 {
		if status == http.StatusOK {
			return 0
		}
		return 1
	})
	app := murmurate.Limit("1/h", failures)(plainRouter{"/right": welcome, "/wrong": http.NotFoundHandler()})
	wantStatuses(t, app, "GET /right 200", "GET /right 200", "GET /wrong 404", "GET /right 429")
}

func TestLimitSharesANamedCounterWithOtherLanguages(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, murmurate.Options{})
	api := httpapi.New(httpapi.Options{Node: node}).Handler()
	user := httpapi.WithKey(httpapi.ByFunc(func(*http.Request) string { return "ana" }))
	for field, key := range map[string]httpapi.Option{"": nil, `"key":"ana",`: user} {
		body := `{` + field + `"rate":"1/h","name":"sign in","request":{"method":"GET","path":"/","peer":"10.0.0.1"}}`
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/v1/admit", strings.NewReader(body)))
		if w.Code != http.StatusOK {
			t.Fatal(w.Body)
		}
		wantStatuses(t, node.Limit("1/h", httpapi.WithName("sign in"), key)(welcome), "GET / 429")
	}
}

func TestLimitPanicsOnMisuse(t *testing.T) {
	t.Parallel()
	for want, misuse := range map[string]func(){
		`Limit("5/mni"): rate: `: func() { murmurate.Limit("5/mni") },
		"keep one of them":       func() { murmurate.Limit("5/min;9/60s") },
		"the node is nil":        func() { (*murmurate.Node)(nil).Limit("5/min") },
		"this one is nil":        func() { murmurate.Limit("5/min")(nil) },
		"name: must be":          func() { murmurate.Limit("5/min", httpapi.WithName("")) },
		"ByHeader needs":         func() { murmurate.Limit("5/min", httpapi.WithKey(httpapi.ByHeader(""))) },
		"WithPolicy cannot":      func() { murmurate.Limit("5/min", httpapi.WithPolicy("api")) },
		"WithTrustedProxies":     func() { murmurate.Limit("5/min", httpapi.WithTrustedProxies("nginx")) },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			defer func() {
				got := fmt.Sprint(recover())
				if !strings.Contains(got, want) {
					t.Errorf("the panic is %s", got)
				}
			}()
			misuse()
		})
	}
}

func TestMiddlewareRefusesTheOptionsOfLimit(t *testing.T) {
	t.Parallel()
	limit := httpapi.Middleware(testnode.Start(t, murmurate.Options{}), httpapi.ByHost(), httpapi.WithName("login"))
	wantStatuses(t, limit(welcome), "GET / 500")
}

// wantWarning checks that log has one warning with the given text, or none if that is empty.
func wantWarning(t *testing.T, log *testkit.Log, text string) {
	t.Helper()
	want := 1
	if text == "" {
		want = 0
	}
	if len(log.Lines("WARN")) != want || !log.Contains(text) {
		t.Errorf("want %d warnings with %q, got:\n%s", want, text, log)
	}
}

func TestLimitBehindAProxy(t *testing.T) {
	t.Parallel()
	trusted := httpapi.WithTrustedProxies("10.0.0.0/8")
	for _, tt := range []struct {
		option                        httpapi.Option
		header, secondClient, warning string
	}{
		{nil, "X-Forwarded-For", "429", "WithTrustedProxies"},
		{nil, "X-Real-Ip", "429", "WithTrustedProxies"},
		{nil, "Unrelated", "429", ""},
		{httpapi.WithTrustedProxies(), "X-Forwarded-For", "429", "WithTrustedProxies"},
		{httpapi.WithTrustedProxies(strings.Split("", ",")...), "X-Forwarded-For", "429", "WithTrustedProxies"},
		{httpapi.WithTrustedProxies(strings.Split("192.168.0.1, 10.0.0.1,", ",")...), "X-Forwarded-For", "200", ""},
		{trusted, "X-Forwarded-For", "200", ""},
		{trusted, "X-Real-Ip", "429", "another header"},
		{httpapi.WithKey(httpapi.ByHost()), "X-Forwarded-For", "429", ""},
	} {
		var log testkit.Log
		app := testnode.Start(t, murmurate.Options{Logger: log.Logger()}).Limit("1/h", tt.option)(welcome)
		wantStatuses(t, app, "GET / 200 "+tt.header+":192.0.2.1", "GET / "+tt.secondClient+" "+tt.header+":192.0.2.2")
		wantWarning(t, &log, tt.warning)
	}
}

func TestLimitIsApartFromAPolicyOfTheSameName(t *testing.T) {
	t.Parallel()
	p := policy.Policy{Name: "login", Limits: []limiter.Limit{limiter.PerHour(1).WithAlgorithm(limiter.SlidingLog)}}
	p.Deny.Body = `{"from":"the policy"}`
	node := testnode.WithPolicies(t, p)
	app := node.Limit("1/h", httpapi.WithName("login"), httpapi.WithKey(httpapi.ByHost()))(welcome)
	wantStatuses(t, httpapi.Middleware(node, httpapi.ByHost())(welcome), "GET / 200")
	wantStatuses(t, app, "GET / 200")
	w := httptest.NewRecorder()
	app.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
	if !strings.Contains(w.Body.String(), "limit exceeded: login") {
		t.Errorf("the denial is %s", w.Body)
	}
}

func TestLimitCountsRequestsWithoutTheKeyByAddress(t *testing.T) {
	t.Parallel()
	for _, key := range []httpapi.Key{httpapi.ByHeader("User"), httpapi.ByFunc(func(*http.Request) string { return "" })} {
		app := murmurate.Limit("1/h", httpapi.WithKey(key), httpapi.WithTrustedProxies("10.0.0.1"))(welcome)
		wantStatuses(t, app, "GET / 200 X-Forwarded-For:192.0.2.1", "GET / 429 X-Forwarded-For:192.0.2.1", "GET / 200 X-Forwarded-For:192.0.2.2")
	}
}

func TestLimitWarnsIfTheProcessHasStartedAClusterNode(t *testing.T) {
	node, err := murmurate.Start(t.Context(), murmurate.Options{Gossip: "127.0.0.1:0", Peer: "127.0.0.1:0"})
	testkit.Must(t, err)
	defer node.Close(t.Context())

	// Another test may have logged the warning already. None runs now, since this one is not parallel.
	murmurate.ProcessNode().LimitScope().Warnings = routescope.Warnings{}
	var log testkit.Log
	murmurate.Limit("5/min", httpapi.WithLogger(log.Logger()))
	wantWarning(t, &log, "use node.Limit")
}

func TestAClosedNodeIsFreedAlthoughItsLoggerRefersToIt(t *testing.T) {
	type application struct {
		slog.Handler
		node *murmurate.Node
	}
	app := &application{Handler: slog.DiscardHandler}
	app.node = testkit.Value(murmurate.Start(t.Context(), murmurate.Options{Alone: true, Logger: slog.New(app)}))
	testkit.Must(t, app.node.Close(t.Context()))
	closed := weak.Make(app.node)
	testkit.Eventually(t, "the node to be freed", func() bool {
		runtime.GC()
		return closed.Value() == nil
	})
}

func TestLimitCountsEachClientOfANAT64Translator(t *testing.T) {
	t.Parallel()
	remote, _ := twoInstances(t)
	for _, limit := range []limitFunc{murmurate.Limit, remote} {
		app := limit("1/h", httpapi.WithTrustedProxies("10.0.0.0/8"))(welcome)
		for n := range 20 {
			wantStatuses(t, app,
				fmt.Sprintf("GET / 200 X-Forwarded-For:64:ff9b::203.0.113.%d", n),
				fmt.Sprintf("GET / 429 X-Forwarded-For:203.0.113.%d", n),
			)
		}
	}
}
