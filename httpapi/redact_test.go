package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

func TestSecretValuesNeedAnAdminToken(t *testing.T) {
	t.Parallel()
	p := api()
	p.Match.Header = []policy.Field{{Name: "X-Plan", Value: "pro"}, {Name: "X-Api-Key", Value: "hidden0"}, {Name: "A", Value: "hidden1"}}
	p.Exempt = []policy.Exemption{{Match: policy.Match{
		Header:    []policy.Field{{Name: "A", Value: "hidden1"}, {Name: "Any"}},
		Query:     []policy.Field{{Name: "b", Value: "hidden2"}},
		Attribute: []policy.Field{{Name: "c", Value: "hidden3"}},
	}}}
	node := newFake(t, p)
	guarded := New(Options{Node: node, Tokens: []string{"admin"}})
	for _, c := range []struct {
		name  string
		h     http.Handler
		token string
		shown int
	}{
		{"loopback", New(Options{Node: node, OpenAdmin: true}).Handler(), "", 0},
		{"no token", guarded.Handler(), "", 0},
		{"wrong token", guarded.Handler(), "other", 0},
		{"public listener", guarded.Public(), "admin", 0},
		{"admin, after the others", guarded.Handler(), "admin", 5},
	} {
		body := serve(c.h, "GET", "/v1/policies", "", "Authorization", "Bearer "+c.token).Body.String()
		if strings.Count(body, "hidden") != c.shown || strings.Count(body, "[redacted]") != 5-c.shown || !strings.Contains(body, `"pro"`) {
			t.Errorf("%s: want %d secrets shown, got %s", c.name, c.shown, body)
		}
	}
}
