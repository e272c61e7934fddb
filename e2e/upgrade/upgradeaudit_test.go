//go:build full

package upgrade

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

// TestLongCrashDuringUpgrade kills a node of each version at each stage of an upgrade from
// the last release.
func TestLongCrashDuringUpgrade(t *testing.T) {
	harness.Long(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	config := "policies:\n" + auditload.Policies
	programs := map[string]string{"n1": old, "n2": old, "n3": old}
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: config, Disks: true, Each: func(s *harness.Setup) { s.Program = programs[s.Name] }})
	load := newAuditedLoad(t, auditload.Options{Budgets: []auditload.Budget{auditload.Dollars}, Keys: 60, AlwaysID: true})

	crash := func(name, restartAs string) {
		n := f.Node(name)
		when := fmt.Sprintf("after %s crashed as %s and returned as %s", name, programs[name], restartAs)
		load.during(when, f.Nodes, func() {
			time.Sleep(time.Second)
			f.Kill(n)
			load.use(f.Nodes)
			time.Sleep(2 * time.Second) // the standbys take over
			programs[name] = restartAs
			f.Start(name)
			f.Agree()
		})
	}
	for _, name := range []string{"n1", "n2"} {
		crash(name, harness.Program(t)) // which upgrades it
		crash(name, harness.Program(t))
		crash("n3", old)
		load.settleOpen(f.Nodes)
	}
	crash("n3", harness.Program(t))
	f.Crash()
	load.settleOpen(f.Nodes)
}

// auditedLoad is a set of audited callers that fails a test at the first difference.
type auditedLoad struct {
	t       *testing.T
	callers *auditload.Callers
	via     atomic.Pointer[[]auditload.Node]
}

func newAuditedLoad(t *testing.T, o auditload.Options) *auditedLoad {
	l := &auditedLoad{t: t}
	o.Skew = harness.AuditSkew
	o.Nodes = func() []auditload.Node { return *l.via.Load() }
	l.callers = auditload.New(o)
	return l
}

// use sends further requests to these nodes.
func (l *auditedLoad) use(nodes []*harness.Node) {
	var via []auditload.Node
	for _, n := range nodes {
		via = append(via, n.Audited())
	}
	l.via.Store(&via)
}

// during runs change under load, and audits the usage afterwards.
func (l *auditedLoad) during(when string, via []*harness.Node, change func()) {
	l.t.Helper()
	l.use(via)
	stop := l.callers.Start(40)
	defer stop()
	change()
	stop()
	l.audit(when)
}

// settleOpen settles the receipts that the earlier steps have left open, and audits the usage.
func (l *auditedLoad) settleOpen(via []*harness.Node) {
	l.t.Helper()
	l.use(via)
	settled := l.callers.SettleOpen()
	if settled == 0 {
		l.t.Fatal("no receipt was open")
	}
	l.audit(fmt.Sprintf("after %d open receipts were settled", settled))
}

func (l *auditedLoad) audit(when string) {
	l.t.Helper()
	report := l.callers.Audit(harness.Patience)
	l.t.Logf("%s: %v", when, report)
	if len(report.Problems) > 0 {
		l.t.Fatal(strings.Join(report.Problems, "\n"))
	}
}
