package server

import (
	"slices"
	"strings"
	"testing"
)

func TestDashboardURLOpensInABrowser(t *testing.T) {
	for base, want := range map[string]string{
		"http://127.0.0.1:7380": "http://127.0.0.1:7380/ui/",
		"https://[::1]:7383":    "https://[::1]:7383/ui/",
		"http://0.0.0.0:7380":   "http://localhost:7380/ui/",
		"http://[::]:7380":      "http://localhost:7380/ui/",
	} {
		if got := dashboardURL(base); got != want {
			t.Errorf("%s: got %s, want %s", base, got, want)
		}
	}
}

func TestLongPolicyListIsShortened(t *testing.T) {
	got := policyList(slices.Repeat([]string{"api"}, 1000))
	if strings.Count(got, "api") != 20 || !strings.HasSuffix(got, "api and 980 more") {
		t.Errorf("got %s", got)
	}
}
