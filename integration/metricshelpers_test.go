package integration

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// samples are the values of a scrape by series, without the prefix murmurate_.
type samples map[string]float64

func scrape(t *testing.T, m *observe.Metrics) samples {
	t.Helper()
	w := httptest.NewRecorder()
	m.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", http.NoBody))
	s := make(samples)
	for line := range strings.Lines(w.Body.String()) {
		if line, ours := strings.CutPrefix(strings.TrimSpace(line), "murmurate_"); ours {
			series, text, _ := strings.Cut(line, " ")
			value, err := strconv.ParseFloat(text, 64)
			if err != nil {
				t.Fatal(err)
			}
			s[series] = value
		}
	}
	return s
}

// want fails unless the series exist and have these values.
func (s samples) want(t *testing.T, want samples) {
	t.Helper()
	for series, value := range want {
		if got, ok := s[series]; !ok || got != value {
			t.Errorf("%s is %v (present: %t), want %v", series, got, ok, value)
		}
	}
}

// healthy is what every node of a cluster at rest shows.
var healthy = samples{
	"ready": 1, "cluster_majority": 1, "cluster_unreachable_members": 0, "cluster_config_mismatch_members": 0,
	"running_on_share": 0, "pending_usage_keys": 0, "unsynced_partitions": 0, "replication_lag_seconds": 0, "disk_failing": 0,
	`handoff_pending_partitions{direction="in"}`: 0, `handoff_pending_partitions{direction="out"}`: 0,
}

// monitored is a cluster whose nodes have metrics and share a log.
type monitored struct {
	*testcluster.Cluster
	t       *testing.T
	metrics map[string]*observe.Metrics
	log     testkit.Log
}

func runMonitored(t *testing.T, size int, o testcluster.Options, test func(t *testing.T, c *monitored)) {
	t.Helper()
	if race.Enabled {
		t.Skip("whole clusters on virtual time")
	}
	t.Parallel()
	m := &monitored{metrics: make(map[string]*observe.Metrics)}
	o.Logger = slog.New(slog.NewTextHandler(&m.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	o.Observer = func(name string) murmurate.Observer {
		options := observe.Options{
			Forwards: []string{"ok", "unreachable", "cancelled"},
			Status:   func() murmurate.Status { return m.Node(name).Status() },
		}
		for i := range o.Policies {
			options.Policies = append(options.Policies, o.Policies[i].Name)
		}
		m.metrics[name] = observe.New(options)
		return m.metrics[name]
	}
	testcluster.RunWith(t, size, o, func(t *testing.T, c *testcluster.Cluster) {
		m.Cluster = c
		m.t = t
		time.Sleep(2 * time.Second)
		test(t, m)
	})
}

func (m *monitored) scrape(name string) samples {
	m.t.Helper()
	return scrape(m.t, m.metrics[name])
}

// keyAt returns a key of the policy that the named node owns.
func (m *monitored) keyAt(name, policyName string) string {
	m.t.Helper()
	return keyOf(m.t, m.Node(name).Node, policyName, name)
}

func withPolicies(p ...policy.Policy) testcluster.Options { return testcluster.Options{Policies: p} }
