package httpapi_test

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// middlewareTable is testdata/middleware.json, which the npm and Python middleware must pass too.
//
// The cases run in order against one node. The application answers "ok" and the request's body.
// It takes its key, attributes, estimate and reported cost from the headers X-Test-Key,
// X-Test-Attributes, X-Test-Estimate and X-Test-Report, and blocks if there is X-Test-Hold.
type middlewareTable struct {
	Config json.RawMessage
	// Compared lists the headers that must be absent unless a step expects them.
	Compared []string `json:"compared_headers"`
	Cases    []struct {
		Name    string
		Options tableOptions
		Steps   []tableStep
	}
}

type tableOptions struct {
	Policy      string
	Settles     bool
	Unreachable string // if set, no node answers, and this is the failure mode
}

// tableStep is a request and its response, in which {n} stands for digits.
type tableStep struct {
	Request struct {
		Method, Target, Body string
		Headers              [][2]string // in Latin-1
	}
	Hold, Release bool // a held handler returns before the next step with Release
	Status        int
	Headers       map[string]string
	Body          *string
	JSON          map[string]any // some members of the body
}

func TestMiddlewareTable(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/middleware.json")
	testkit.Must(t, err)
	var table middlewareTable
	testkit.Must(t, json.Unmarshal(text, &table))
	for _, kind := range []string{"embedded", "client"} {
		embedded := configured(t, string(table.Config))
		var node httpapi.Checker = embedded
		if kind == "client" {
			node = settlingClient{clientOf(t, apiOf(embedded), client.FailByPolicy), t}
		}
		for _, c := range table.Cases {
			t.Run(kind+"/"+c.Name, func(t *testing.T) {
				app := &tableApp{t: t, node: node, options: c.Options, entered: make(chan struct{}), release: make(chan struct{})}
				if mode, down := map[string]client.FailureMode{"allow": client.FailOpen, "deny": client.FailClosed}[c.Options.Unreachable]; down {
					app.node = clientOf(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }), mode)
				}
				app.run(c.Steps, table.Compared)
			})
		}
	}
}

func apiOf(node *murmurate.Node) http.Handler {
	return httpapi.New(httpapi.Options{Node: node}).Handler()
}

// clientOf serves api and returns a client of it.
func clientOf(t *testing.T, api http.Handler, mode client.FailureMode) *client.Client {
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	c, err := client.New(client.Options{Addresses: []string{server.URL}, FailureMode: mode, Timeout: time.Minute, Logger: slog.New(slog.DiscardHandler)})
	testkit.Must(t, err)
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

// settlingClient waits for its settlements, so that the next step sees them.
type settlingClient struct {
	*client.Client
	t *testing.T
}

func (c settlingClient) SettleSoon(receipt string, cost int64) {
	if _, err := c.Settle(c.t.Context(), receipt, cost); err != nil {
		c.t.Error(err)
	}
}

func (c settlingClient) SettleCostsSoon(receipt string, costs policy.Costs) {
	if _, err := c.SettleCosts(c.t.Context(), receipt, costs); err != nil {
		c.t.Error(err)
	}
}

// tableApp is the application of one case.
type tableApp struct {
	t                *testing.T
	node             httpapi.Checker
	options          tableOptions
	entered, release chan struct{}
}

func (a *tableApp) run(steps []tableStep, compared []string) {
	done := make(chan struct{})
	for i, step := range steps {
		if step.Release {
			close(a.release)
			<-done
		}
		r := step.request()
		w := httptest.NewRecorder()
		limited := a.middleware(r)(a)
		go func() {
			limited.ServeHTTP(w, r)
			step.compare(a.t, i+1, w, compared)
			done <- struct{}{}
		}()
		select {
		case <-a.entered:
		case <-done:
			if step.Hold {
				a.t.Fatalf("step %d did not reach the handler", i+1)
			}
		}
	}
}

// middleware returns the middleware with the options that r asks for.
func (a *tableApp) middleware(r *http.Request) func(http.Handler) http.Handler {
	address, err := httpapi.NewClientAddress(httpapi.ClientAddressOptions{TrustedProxies: []string{"127.0.0.1"}})
	testkit.Must(a.t, err)
	var attributes map[string]string
	_ = json.Unmarshal([]byte(r.Header.Get("X-Test-Attributes")), &attributes)
	opts := []httpapi.Option{
		httpapi.WithClientAddress(address),
		httpapi.WithAttributes(func(_ *http.Request, name string) string { return attributes[name] }),
	}
	if a.options.Policy != "" {
		opts = append(opts, httpapi.WithPolicy(a.options.Policy))
	}
	if a.options.Settles {
		opts = append(opts, httpapi.WithReportedCosts())
	}
	if cost, costs := chargeIn(r, "X-Test-Estimate"); cost != nil {
		opts = append(opts, httpapi.WithCost(func(*http.Request) int64 { return *cost }))
	} else if costs != nil {
		opts = append(opts, httpapi.WithCosts(func(*http.Request) policy.Costs { return costs }))
	}
	key := httpapi.ByClientAddress(address)
	if own := r.Header.Get("X-Test-Key"); own != "" {
		key = httpapi.ByFunc(func(*http.Request) string { return own })
	}
	return httpapi.Middleware(a.node, key, opts...)
}

func (a *tableApp) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("X-Test-Hold") != "" {
		a.entered <- struct{}{}
		<-a.release
	}
	var err error
	if cost, costs := chargeIn(r, "X-Test-Report"); cost != nil {
		err = httpapi.ReportCost(r.Context(), *cost)
	} else if costs != nil {
		err = httpapi.ReportCosts(r.Context(), costs)
	}
	if err != nil {
		a.t.Error(err)
	}
	_, _ = io.Copy(w, io.MultiReader(strings.NewReader("ok"), r.Body))
}

// chargeIn returns the cost or the costs in a header of r.
func chargeIn(r *http.Request, header string) (*int64, policy.Costs) {
	var charge struct {
		Cost    *int64
		Costs   policy.Costs
		Amounts map[string]policy.Amount
	}
	_ = json.Unmarshal([]byte(r.Header.Get(header)), &charge)
	for currency, amount := range charge.Amounts {
		charge.Costs = charge.Costs.WithAmount(currency, amount)
	}
	return charge.Cost, charge.Costs
}

func (s *tableStep) request() *http.Request {
	r := httptest.NewRequest(cmp.Or(s.Request.Method, http.MethodGet), s.Request.Target, strings.NewReader(s.Request.Body))
	r.RemoteAddr = "127.0.0.1:1234"
	for _, line := range s.Request.Headers {
		var value []byte
		for _, c := range line[1] {
			value = append(value, byte(c))
		}
		r.Header.Add(line[0], string(value))
	}
	return r
}

func (s *tableStep) compare(t *testing.T, number int, w *httptest.ResponseRecorder, compared []string) {
	expect := func(what, got, want string) {
		if !regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\{n\}`, `\d+`) + "$").MatchString(got) {
			t.Errorf("step %d: %s is %q, want %q", number, what, got, want)
		}
	}
	if w.Code != s.Status {
		t.Errorf("step %d: status %d, want %d: %s", number, w.Code, s.Status, w.Body)
	}
	if s.Headers["content-type"] != "" {
		compared = append(slices.Clip(compared), "content-type")
	}
	for _, name := range compared {
		expect(name, strings.Join(w.Header().Values(name), ", "), s.Headers[name])
	}
	if s.Body != nil {
		expect("the body", w.Body.String(), *s.Body)
	}
	var members map[string]any
	_ = json.Unmarshal(w.Body.Bytes(), &members)
	for name, want := range s.JSON {
		if !reflect.DeepEqual(members[name], want) {
			t.Errorf("step %d: %s is %v, want %v", number, name, members[name], want)
		}
	}
}
