package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/observe/dashboard"
)

func activityOf(t *testing.T, s *Server) (r dashboard.Report) {
	t.Helper()
	w := serve(s.Handler(), http.MethodGet, "/ui/api/activity?window=5m")
	if err := json.Unmarshal(w.Body.Bytes(), &r); err != nil || w.Code != http.StatusOK || strings.Contains(w.Body.String(), "alice") {
		t.Fatalf("status %d, %v: %s", w.Code, err, w.Body)
	}
	return r
}

func TestDashboardShowsThreeServers(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	var servers []*Server
	for i := range 3 {
		o := testOptions(t, perHour(100))
		o.Settings["node.name"] = fmt.Sprint("n", i)
		o.Settings["node.zone"] = fmt.Sprint("z", i)
		o.Settings["node.data_dir"] = t.TempDir() // so that the node stays a member when it crashes
		if i > 0 {
			o.Settings["cluster.join"] = []string{servers[0].Node().GossipAddr().String()}
		}
		s, err := Start(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		servers = append(servers, s)
		if i < 2 {
			t.Cleanup(func() { s.Close() })
		}
		for range 10 {
			s.Node().Allow(t.Context(), s.Node().Policies().Names()[0], "alice")
		}
	}
	showsAll := func(r dashboard.Report) bool {
		var checks uint64
		for i, n := range r.Total.Admitted {
			if n != nil {
				checks += *n + *r.Total.Denied[i] + *r.Total.Errors[i]
			}
		}
		return checks == 30
	}
	for _, s := range servers {
		testkit.Eventually(t, "all checks are shown", func() bool { return showsAll(activityOf(t, s)) })
	}

	testkit.Eventually(t, "n2 owns keys", func() bool { return activityOf(t, servers[0]).Members[2].Owned > 0 })
	servers[2].Crash()
	if err := servers[1].Reload(t.Context(), "test"); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the crash and the reload are shown", func() bool {
		r := activityOf(t, servers[0])
		return r.Members[2].State == "down" && r.Members[2].Zone == "z2" && showsAll(r) &&
			strings.Contains(fmt.Sprint(r.Problems), "n2 is down") && strings.Contains(fmt.Sprint(r.Events), "n1 reloaded")
	})
	if lost := activityOf(t, servers[0]).Members[2]; lost.Owned == 0 {
		t.Errorf("the crashed node has handed off its keys: %+v", lost)
	}
}

func TestDashboardOfOneServer(t *testing.T) {
	t.Parallel()
	o := testOptions(t, perHour(100))
	s := startWith(t, o)
	for path, want := range map[string]int{
		"/ui/": 200, "/ui/api/activity": 200, "/ui/api/activity?window=1h": 200, "/ui/api/activity?window=2h": 400,
		"/ui/api/demo": 404, "/ui/api/": 404,
	} {
		if w := serve(s.Handler(), http.MethodGet, path); w.Code != want {
			t.Errorf("%s: status %d, want %d", path, w.Code, want)
		}
	}
	if r := activityOf(t, s); r.Demo || len(r.Problems) > 0 || len(r.Members) != 1 || r.Members[0].State != "active" {
		t.Errorf("demo: %v, problems %v, members %v", r.Demo, r.Problems, r.Members)
	}
	rewrite(t, o, "policies: [")
	s.Reload(t.Context(), "test")
	testkit.Eventually(t, "the refusal is shown", func() bool {
		r := activityOf(t, s)
		return len(r.Problems) == 1 && strings.Contains(r.Events[0].Message, "refused")
	})
	rewrite(t, o, perHour(5))
	s.Reload(t.Context(), "test")
	testkit.Eventually(t, "the problem clears", func() bool { return len(activityOf(t, s).Problems) == 0 })
}
