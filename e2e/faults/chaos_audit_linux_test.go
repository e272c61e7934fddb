package faults

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/audit/auditload"
)

// chaosAuditWithin is how long after a recovery the usage of shares may take to reach the owners.
const chaosAuditWithin = 10 * time.Second

// chaosAudit is the audited load of one fault. Each fault has keys of its own, because the doubts of
// many faults together would explain almost any usage.
type chaosAudit struct {
	*auditload.Callers
	report auditload.Report
}

// withAudit runs a fault under audited load, and then compares the usage with the callers' books.
func (c *chaos) withAudit(fault func()) {
	a := &chaosAudit{Callers: auditload.New(auditload.Options{
		Seed: uint64(c.rng.Uint32()), Budgets: auditload.AllBudgets, Keys: 6, Nodes: c.auditedNodes, Skew: harness.AuditSkew,
	})}
	c.audits = append(c.audits, a)
	stop := a.Start(max(*chaosRate/4, 1))
	defer stop()
	fault()
	stop()
	a.SettleOpen()
	c.audit(a, "usage differs from the books")
}

// auditAgain requires that later faults have not changed the usage that was right.
func (c *chaos) auditAgain() {
	for _, a := range c.audits {
		if len(a.report.Problems) == 0 {
			c.audit(a, "usage changed after its audit")
		}
	}
}

func (c *chaos) audit(a *chaosAudit, rule string) {
	a.report = a.Audit(chaosAuditWithin)
	for _, problem := range a.report.Problems {
		c.record.violate(rule, "after %v: %s", c.fault, problem)
	}
}

// auditedNodes returns the processes that have become ready, but seldom a stalled one.
func (c *chaos) auditedNodes() (nodes []auditload.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.running {
		if harness.IsClosed(p.Ready) && (!p.stalled || rand.IntN(5) == 0) {
			nodes = append(nodes, auditload.Node{Name: p.id, Post: p.Audited().Post})
		}
	}
	return nodes
}

func (c *chaos) summarizeAudits() string {
	type figures struct{ keys, doubtful, wrong int }
	byPolicy := make(map[string]figures)
	requests := make(map[string]int)
	for _, a := range c.audits {
		for policy, keys := range a.report.Keys {
			f := byPolicy[policy]
			f.keys += keys
			f.doubtful += a.report.Doubtful[policy]
			f.wrong += a.report.Wrong[policy]
			byPolicy[policy] = f
		}
		for outcome, count := range a.report.Outcomes {
			requests[outcome.String()] += count
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\naudited requests: %v\n%-15s %6s %9s %6s\n", requests, "policy", "keys", "in doubt", "wrong")
	for _, policy := range slices.Sorted(maps.Keys(byPolicy)) {
		f := byPolicy[policy]
		fmt.Fprintf(&b, "%-15s %6d %9d %6d\n", policy, f.keys, f.doubtful, f.wrong)
	}
	return b.String()
}
