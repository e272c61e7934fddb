package server

import (
	"testing"

	"github.com/murmurate/murmurate/internal/node"

	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/policy"
)

func TestReportDoesNotAllocate(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector allocates")
	}
	engine := (*node.Node)(startWith(t, testOptions(t, "top: {reveal_keys: true}")).Node()).Engine()
	d := decide.Decision{Label: policy.EnvoyLabel("edge"), Limit: "user", Fingerprint: engine.Key(decide.NamespaceOf("envoy"), "k"), Key: "k", Outcome: decide.Denied, NearLimit: true}
	if n := testing.AllocsPerRun(1000, func() {
		engine.ReportDuration(engine.Stopwatch(), 1)
		engine.ReportOutcome(decide.Denied, d, d)
	}); n != 0 {
		t.Errorf("Report allocates %v times", n)
	}
}
