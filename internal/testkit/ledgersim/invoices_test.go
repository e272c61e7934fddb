package ledgersim

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestInvoices(t *testing.T) {
	t.Parallel()
	s, enough := play(t, Invoices, testkit.Pick(t, 10, 400))
	if !enough {
		return
	}
	s.wantCoverage(t,
		"stall", "split", "crash", "crash of all nodes", "departure", "eviction", "lost disk", "damaged disk", "failed write",
		"handoff", "merge", "failed record", "void", "recognized repeat", "denial", "admission by a share", "settlement by a share",
		"admitted check of several policies", "list from a new node", "usage at a node that has started alone",
		"usage after an upgrade", "usage after a downgrade", "usage after an override", "usage after an override's end",
		"usage after a rename", "usage after a top-up", "short period",
		"addition", "subtraction", "subtraction before a delivery or settlement", "repeated adjustment",
		"round that spent credits", "round that got credits back", "restore", "restore of a count that has fallen since",
		"invoice with excess", "invoice with covered usage above its limit",
		"row billed a period late", "row billed in the round of its end", "billed row listed again", "ended row that is not final",
	)
	if exact := s.counts["invoice with one possible value"]; exact < s.counts["invoice"]*9/10 {
		t.Errorf("only %d of %d invoices had one possible value", exact, s.counts["invoice"])
	}
}
