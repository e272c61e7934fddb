package ownershipsim

import (
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// describe prints a message body without addresses, so that traces can be compared.
func describe(body ownership.Body) string {
	switch b := body.(type) {
	case ownership.Promise:
		return fmt.Sprintf("Promise %v, has accepted %v", b.Vote.Promised, b.Vote.Accepted)
	case ownership.Accept:
		return fmt.Sprintf("Accept %v %s", b.Ballot, describeConfig(b.Value))
	}
	return strings.TrimPrefix(fmt.Sprintf("%T %v", body, body), "ownership.")
}

func describeConfig(c *ownership.Config) string {
	text := fmt.Sprintf("chain %v epoch %d lease %v:", c.Chain, c.Epoch, c.Lease)
	for _, m := range c.Members {
		status := [...]string{"active", "leaving", "down", "left"}[m.Status]
		text += fmt.Sprintf(" %s#%d(%s, escrow %.2f, removed %d)", m.Name, m.Instance, status, float64(m.Escrow)/float64(ownership.Whole), m.Removed)
	}
	return text
}
