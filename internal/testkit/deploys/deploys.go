// Package deploys tests that one-line limits outlast a deploy, with two versions of a real program.
//
// The version in testdata/before has these limits, each with a period of an hour:
//
//	around everything          1000
//	POST /login                2
//	GET /export                2
//	GET /orders, POST /orders  2 each
//	/admin/users, /admin/logs  2 together
//
// The version in testdata/after has the edits of an ordinary week. Its functions are renamed and in
// another file, it has more middleware, GET /orders admits 3, and /admin has another route. It has
// a limited GET /search above the other routes, and a limited GET /help below them.
package deploys

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/policy"
)

const (
	admitted = http.StatusOK
	denied   = http.StatusTooManyRequests
)

// Versions are the binaries of a program.
type Versions struct {
	before          string // from "go build main.go"
	after           string
	afterNotInlined string
}

// Build builds the program in the testdata folder of the test's package.
func Build(t *testing.T) Versions {
	t.Helper()
	testkit.FullOnly(t)
	testkit.DependOnRepository(t)
	return Versions{
		before:          build(t, "testdata/before/main.go"),
		after:           build(t, "./testdata/after"),
		afterNotInlined: build(t, "-gcflags=-l", "./testdata/after"),
	}
}

// Test runs the scenarios, and passes args to the program. dependsOnOrder says whether the names
// that this router's limits derive from code depend on their order.
func (v Versions) Test(t *testing.T, dependsOnOrder bool, args ...string) {
	t.Run("a rolling deploy", func(t *testing.T) { testRollingDeploy(t, v.before, v.after, args) })
	t.Run("a rolling deploy without inlining", func(t *testing.T) { testRollingDeploy(t, v.before, v.afterNotInlined, args) })

	t.Run("two services", func(t *testing.T) {
		_, url := startNode(t)
		shop := start(t, v.before, url, "shop", args)
		billing := start(t, v.before, url, "billing", args)
		shop.want("POST /login", admitted, admitted, denied)
		billing.want("POST /login", admitted, admitted, denied)
	})

	t.Run("warnings without the variable", func(t *testing.T) {
		_, url := startNode(t)
		unnamed := start(t, v.before, url, "", args)
		unnamed.want("POST /login", admitted, admitted, denied)
		unnamed.want("GET /export", admitted, admitted, denied)
		log := unnamed.stop()
		wantWarnings(t, log, 1, "has a common name", "command-line-arguments")
		if dependsOnOrder {
			wantWarnings(t, log, 1, "only by the order")
		} else {
			wantWarnings(t, log, 0, "only by the order")
		}
	})
}

func testRollingDeploy(t *testing.T, before, after string, args []string) {
	node, url := startNode(t)
	old := start(t, before, url, "shop", args)
	override := func(request, readable string, o policy.Override) {
		_, err := node.SetOverride(policy.InlinePrefix+old.limitName(request, readable), "127.0.0.1", o, time.Hour)
		testkit.Must(t, err)
	}
	override("POST /login", "shop-POST-login", policy.Override{Blocked: true})
	override("GET /export", "shop-GET-export", policy.Override{Unlimited: true})
	old.want("GET /orders", admitted, admitted, denied)
	old.want("GET /admin/users", admitted)

	// The new instance gets its first requests in another order than the old one did.
	next := start(t, after, url, "shop", args)
	next.want("GET /help", admitted, admitted, denied)
	next.want("GET /search", admitted, admitted, denied)
	next.want("POST /orders", admitted)
	old.want("POST /orders", admitted, denied)
	next.want("GET /orders", admitted, denied)
	next.want("GET /admin/logs", admitted, denied)
	for _, in := range []*instance{next, old} {
		in.want("POST /login", denied)
		in.want("GET /export", admitted, admitted, admitted, admitted)
		in.want("GET /admin/users", denied)
	}
	if was, is := old.limitName("GET /orders", "shop"), next.limitName("GET /search", "shop"); was != is {
		t.Errorf("the limit around everything was %s and is %s", was, is)
	}

	for _, in := range []*instance{old, next} {
		if log := in.stop(); log.Contains("WARN") {
			t.Errorf("the program has logged:\n%s", log)
		}
	}
}

func startNode(t *testing.T) (node *murmurate.Node, url string) {
	t.Helper()
	node = testnode.Start(t, murmurate.Options{})
	api := httptest.NewServer(httpapi.New(httpapi.Options{Node: node}).Handler())
	t.Cleanup(api.Close)
	return node, api.URL
}

// wantWarnings checks how many warnings have the fragments, the fix and its cost.
func wantWarnings(t *testing.T, log *testkit.Log, want int, fragments ...string) {
	t.Helper()
	fragments = append(fragments, "WARN", "MURMURATE_APPLICATION", "restarts the counts once", "overrides must be set again")
	if got := len(log.Lines(fragments...)); got != want {
		t.Errorf("%d lines have %q, want %d:\n%s", got, fragments, want, log)
	}
}
