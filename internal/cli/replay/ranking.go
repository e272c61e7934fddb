package replay

import (
	"cmp"
	"slices"
	"time"
)

// ranking keeps the first n clients of those it is offered.
type ranking struct {
	n       int
	clients []Client
}

func (r *ranking) offer(c *Client) {
	r.clients = append(r.clients, *c)
	if len(r.clients)/2 > max(r.n, 32) {
		r.clients = r.top()
	}
}

func (r *ranking) top() []Client {
	slices.SortFunc(r.clients, func(a, b Client) int {
		return cmp.Or(cmp.Compare(b.Changed, a.Changed), cmp.Compare(b.Denied, a.Denied), cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Key, b.Key))
	})
	return append([]Client{}, r.clients[:min(r.n, len(r.clients))]...)
}

// rankClients fills in what result says about the clients of one side, and returns what that
// side denied and the other did not.
func (t *clientTable) rankClients(side uint8, result *Result, top int) (change Change) {
	denied := ranking{n: top}
	shadowed := ranking{n: top}
	changed := ranking{n: top}
	for c := range t.all() {
		if c.requests[side] > 0 {
			result.Clients++
		}
		if c.denials == 0 {
			continue
		}
		if sum := t.sum(c, side, true, result.Policies); sum.Denied > 0 {
			result.ClientsShadowDenied++
			shadowed.offer(&sum)
		}
		sum := t.sum(c, side, false, result.Policies)
		if sum.Denied == 0 {
			continue
		}
		result.ClientsDenied++
		if !c.refused[1-side] {
			change.Clients++
		}
		if sum.Changed > 0 {
			changed.offer(&sum)
		}
		sum.Changed = 0
		denied.offer(&sum)
	}
	result.Top = denied.top()
	result.TopShadow = shadowed.top()
	change.Top = changed.top()
	return change
}

// sum adds up the enforced or the shadow denials of c, and counts c in the policies that made them.
func (t *clientTable) sum(c *client, side uint8, shadow bool, policies []Policy) Client {
	sum := Client{Requests: int64(c.requests[side])}
	var most *denialRecord
	var first, last int64
	for r := range t.denialsOf(c) {
		if r.side != side || r.shadow != shadow {
			continue
		}
		if p := &policies[r.policy]; p.Shadow == shadow {
			p.ClientsDenied++
		}
		sum.Denied += int64(r.requests)
		sum.Changed += int64(r.changed)
		if most == nil {
			most = r
			first = r.first
			last = r.last
		}
		if r.requests > most.requests || (r.requests == most.requests && r.policy < most.policy) {
			most = r
		}
		first = min(first, r.first)
		last = max(last, r.last)
	}
	if most != nil {
		sum.Key = t.key(most.key)
		sum.Policy = policies[most.policy].Name
		sum.FirstDenied = time.Unix(first, 0).UTC()
		sum.LastDenied = time.Unix(last, 0).UTC()
	}
	return sum
}
