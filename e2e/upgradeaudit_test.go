//go:build full

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

// TestLongCrashDuringUpgrade kills a node of each version at each stage of an upgrade from
// the last release.
func TestLongCrashDuringUpgrade(t *testing.T) {
	long(t)
	old := buildCommit(t, lastRelease)
	base := configured(t, "policies:\n"+auditload.Policies)
	setups := make(map[string]*setup)
	for _, name := range upgradeNames {
		setups[name] = &setup{program: old, args: append(slices.Clone(base.args), "--data-dir", t.TempDir())}
	}
	f := newFleet(t, len(setups), func(name string) setup { return *setups[name] })
	load := newAuditedLoad(t, auditload.Options{Budgets: []auditload.Budget{auditload.Dollars}, Keys: 60, AlwaysID: true})

	crash := func(name, restartAs string) {
		n := f.nodes[slices.IndexFunc(f.nodes, func(n *node) bool { return n.name == name })]
		when := fmt.Sprintf("after %s crashed as %s and returned as %s", name, setups[name].program, restartAs)
		load.during(when, f.nodes, func() {
			time.Sleep(time.Second)
			n.signal(syscall.SIGKILL)
			n.end()
			f.nodes = without(f.nodes, n)
			load.use(f.nodes)
			time.Sleep(2 * time.Second) // the standbys take over
			setups[name].program = restartAs
			f.begin(name)
			f.agree()
		})
	}
	for _, name := range []string{"n1", "n2"} {
		crash(name, program) // which upgrades it
		crash(name, program)
		crash("n3", old)
		load.settleOpen(f.nodes)
	}
	crash("n3", program)
	f.crash()
	load.settleOpen(f.nodes)
}

// auditedLoad is a set of audited callers that fails a test at the first difference.
type auditedLoad struct {
	t       *testing.T
	callers *auditload.Callers
	via     atomic.Pointer[[]auditload.Node]
}

func newAuditedLoad(t *testing.T, o auditload.Options) *auditedLoad {
	l := &auditedLoad{t: t}
	o.Skew = auditSkew
	o.Nodes = func() []auditload.Node { return *l.via.Load() }
	l.callers = auditload.New(o)
	return l
}

// use sends further requests to these nodes.
func (l *auditedLoad) use(nodes []*node) {
	var via []auditload.Node
	for _, n := range nodes {
		via = append(via, n.audited())
	}
	l.via.Store(&via)
}

// during runs change under load, and audits the usage afterwards.
func (l *auditedLoad) during(when string, via []*node, change func()) {
	l.t.Helper()
	l.use(via)
	stop := l.callers.Start(40)
	defer stop()
	change()
	stop()
	l.audit(when)
}

// settleOpen settles the receipts that the earlier steps have left open, and audits the usage.
func (l *auditedLoad) settleOpen(via []*node) {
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
	report := l.callers.Audit(patience)
	l.t.Logf("%s: %v", when, report)
	if len(report.Problems) > 0 {
		l.t.Fatal(strings.Join(report.Problems, "\n"))
	}
}
