package audit

import (
	"maps"
	"sync"
	"time"
)

// Account is one limit of one policy for one key.
type Account struct {
	Policy, Limit, Key string
	// Period is the length of the limit's periods, counted from the Unix epoch. Zero means that
	// the usage never expires.
	Period time.Duration
}

// Amounts holds a number of units for each account. Money is in millionths.
type Amounts map[Account]int64

// Outcome is what the caller learned from one attempt.
type Outcome int

const (
	// Unanswered means no answer, or an error that says that the call may have been applied.
	Unanswered Outcome = iota
	// Acknowledged means that a check was admitted, or that a settlement or reset succeeded.
	Acknowledged
	// Shared means that a node admitted a check from its share. It counts like Acknowledged, but
	// the owner may see a repeat first, so the call may take the time of that repeat.
	Shared
	// Denied means that the owner denied a check. The owner would have recognized a repeat, so
	// earlier unanswered attempts were not applied either.
	Denied
	// Refused means that this attempt was certainly not applied, and says nothing about other
	// attempts. A denial by a share is of this kind.
	Refused
)

// Attempt is one request and its outcome.
type Attempt struct {
	// Start and End enclose the time at which the request may have taken effect. A zero End
	// means at any later time, as for a request that waits in a stalled node.
	Start, End time.Time
	Outcome    Outcome
	// Note appears in the history, for example the node that was asked and its error.
	Note string
}

// Call is a check with its repeats and settlements.
type Call struct {
	id          string
	number      int
	charges     Amounts
	checks      []Attempt
	settlements []settlement
}

type settlement struct {
	Attempt
	final Amounts
}

// Books records what callers saw, in any order. The zero value is ready, and its methods may be
// called concurrently.
type Books struct {
	// Skew is the most by which a node's clock differs from the callers' or another node's. A
	// check this close to a reset or the start of a period may fall on either side.
	Skew time.Duration

	mu     sync.Mutex
	count  int
	byID   map[string]*Call
	calls  map[Account][]*Call
	resets map[Account][]Attempt
}

// Check records an attempt at a check. Attempts with the same id are one call, and must have the
// same charges. With an empty id, each attempt is a call of its own.
func (b *Books) Check(id string, charges Amounts, attempt Attempt) *Call {
	b.mu.Lock()
	defer b.mu.Unlock()
	call := b.byID[id]
	if call == nil {
		call = b.newCallLocked(id, charges)
	}
	if !maps.Equal(call.charges, charges) {
		panic("audit: the id " + id + " is used for two different checks")
	}
	call.checks = append(call.checks, attempt)
	return call
}

func (b *Books) newCallLocked(id string, charges Amounts) *Call {
	if b.calls == nil {
		b.calls = make(map[Account][]*Call)
		b.byID = make(map[string]*Call)
	}
	b.count++
	call := &Call{id: id, number: b.count, charges: maps.Clone(charges)}
	if id != "" {
		b.byID[id] = call
	}
	for account := range charges {
		b.calls[account] = append(b.calls[account], call)
	}
	return call
}

// Settle records an attempt to replace a call's charges with the final amounts. An account that
// final leaves out is refunded in full, so nil refunds the whole call.
func (b *Books) Settle(call *Call, final Amounts, attempt Attempt) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for account := range final {
		if _, charged := call.charges[account]; !charged {
			panic("audit: the settled check did not name " + account.String())
		}
	}
	call.settlements = append(call.settlements, settlement{attempt, maps.Clone(final)})
}

// Reset records an attempt to reset the accounts.
func (b *Books) Reset(attempt Attempt, accounts ...Account) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.resets == nil {
		b.resets = make(map[Account][]Attempt)
	}
	for _, account := range accounts {
		b.resets[account] = append(b.resets[account], attempt)
	}
}

// Accounts returns the accounts that any check named, in order.
func (b *Books) Accounts() []Account {
	b.mu.Lock()
	defer b.mu.Unlock()
	return sortedAccounts(b.calls)
}
