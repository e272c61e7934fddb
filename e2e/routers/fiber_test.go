package routers

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/gofiber/fiber/v3"
	"github.com/gofiber/fiber/v3/middleware/adaptor"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
)

func wantFiberStatus(t *testing.T, app *fiber.App, target string, want int) {
	t.Helper()
	response := testkit.Value(app.Test(httptest.NewRequest(http.MethodPost, target, nil), fiber.TestConfig{}))
	defer response.Body.Close()
	if response.StatusCode != want {
		t.Errorf("%s: got %d, want %d", target, response.StatusCode, want)
	}
	if want == http.StatusTooManyRequests && response.Header.Get("Retry-After") == "" {
		t.Errorf("%s: no Retry-After in %v", target, response.Header)
	}
}

func TestFiberInstancesAgreeOnTheCountersOfRoutes(t *testing.T) {
	t.Parallel()
	url := daemon(t)
	var instances []*fiber.App
	for range 2 {
		limits := clientOf(t, url)
		ok := func(fiber.Ctx) error { return nil }
		app := fiber.New()
		app.Post("/a", adaptor.HTTPMiddleware(httpapi.Limit(limits, "1/h")), ok)
		app.Post("/b", adaptor.HTTPMiddleware(httpapi.Limit(limits, "1/h")), ok)
		instances = append(instances, app)
	}
	// The instances see their routes in opposite orders.
	wantFiberStatus(t, instances[0], "/a", http.StatusOK)
	wantFiberStatus(t, instances[1], "/b", http.StatusOK)
	wantFiberStatus(t, instances[1], "/a", http.StatusTooManyRequests)
	wantFiberStatus(t, instances[0], "/b", http.StatusTooManyRequests)
}

func limitFailures(attempts *murmurate.Limiter) fiber.Handler {
	return func(c fiber.Ctx) error {
		user := strings.ToLower(strings.TrimSpace(strings.Clone(c.FormValue("user"))))
		d, _ := attempts.Allow(c.Context(), user)
		if !d.Allowed {
			return adaptor.HTTPHandlerFunc(func(w http.ResponseWriter, r *http.Request) { attempts.Deny(w, r, d) })(c)
		}
		err := c.Next()
		if err == nil && c.Response().StatusCode() < http.StatusBadRequest {
			_ = attempts.Reset(c.Context(), user) // if this fails, the attempt stays counted
		}
		return err
	}
}

func TestFiberRecipeCountsFailures(t *testing.T) {
	t.Parallel()
	node, _ := loggingNode(t)
	app := fiber.New()
	app.Post("/login", limitFailures(node.Limiter("login", "2/h")), func(c fiber.Ctx) error {
		switch c.FormValue("password") {
		case "right":
			return nil
		case "":
			return c.SendStatus(http.StatusBadRequest)
		}
		return fiber.ErrUnauthorized
	})
	for range 3 {
		wantFiberStatus(t, app, "/login?user=ana&password=right", http.StatusOK)
	}
	wantFiberStatus(t, app, "/login?user=ana&password=wrong", http.StatusUnauthorized)
	wantFiberStatus(t, app, "/login?user=Ana+", http.StatusBadRequest)
	wantFiberStatus(t, app, "/login?user=bob&password=right", http.StatusOK)
	wantFiberStatus(t, app, "/login?user=ana&password=right", http.StatusTooManyRequests)
}

func TestGuideHasTheFiberRecipe(t *testing.T) {
	t.Parallel()
	source := string(testkit.Value(os.ReadFile("fiber_test.go")))
	_, recipe, _ := strings.Cut(source, "\nfunc limitFailures")
	recipe, _, _ = strings.Cut(recipe, "\n}\n")
	guide := string(testkit.Value(os.ReadFile("../../docs/guides/go.md")))
	if recipe == "" || !strings.Contains(guide, recipe) {
		t.Errorf("the guide lacks:\n%s", recipe)
	}
}
