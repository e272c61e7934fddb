package httpapi

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestInvalidAttributeIsLoggedOnceWithoutKeys(t *testing.T) {
	t.Parallel()
	for by, quoted := range map[string]bool{"attr:model": true, "attr:team": false, "attr:absent | attr:team": false} {
		synctest.Test(t, func(t *testing.T) {
			var log testkit.Log
			node := configured(t, strings.Replace(plansConfig, "attr:model", by, 1))
			h := Middleware(node, ByHeader("X-Api-Key"), WithLogger(log.Logger()), WithAttributes(func(_ *http.Request, name string) string {
				return map[string]string{"team": "private-team", "model": "private-model"}[name]
			}))(http.NotFoundHandler())
			for range 2 {
				if w := serve(h, http.MethodGet, "/llm", ""); w.Code != http.StatusBadRequest || strings.Contains(w.Body.String(), "private") {
					t.Errorf("by %s: got %d %s", by, w.Code, w.Body)
				}
			}
			if len(log.Lines("invalid attribute")) != 1 || log.Contains("private-team") || log.Contains("private-model") != quoted {
				t.Errorf("by %s: logged %s", by, &log)
			}
		})
	}
}
