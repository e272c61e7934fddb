package receipt

import (
	"errors"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Errors of a receipt, matched with errors.Is.
var (
	// ErrInvalid means that the receipt is malformed or was not signed by this cluster.
	ErrInvalid = errors.New("is not a receipt that this cluster has made, or is incomplete")
	// ErrExpired means that the receipt is older than limiter.ReceiptLife.
	ErrExpired = fmt.Errorf("has expired: a charge can be settled for %v, so its estimated cost is now final", limiter.ReceiptLife)
	// ErrTooLong means that the receipt does not fit into a token.
	ErrTooLong = errors.New("would be too long: too many limits apply, so check each policy separately with its own receipt")
)

// Place says where a charge was counted. The values are encoded in receipts, so new ones must be
// appended.
type Place uint8

const (
	// Nobody means that the charge was not counted, so there is nothing to settle.
	Nobody Place = iota
	// Owner is the owner of the counter.
	Owner
	// Share is the local share of the node that made the receipt.
	Share
)

// Receipt records the charges of one check.
type Receipt struct {
	ID limiter.ReceiptID
	// Expires is when the receipt expires, by the wall time of the node that issued it. It is
	// encoded in whole milliseconds.
	Expires time.Time
	// Node is the ID of the node that issued the receipt.
	Node string
	// Parts are the policies that applied. Each has its key's fingerprint: in Client, or else as its Subject.
	Parts []Part
}

// CheckedAt returns the time of the check in Unix ns, which is the same before Sign and after Open.
// It is the last instant of the check's millisecond. So a check stays in its period, and never seems
// earlier than a reset that it has followed.
func (r *Receipt) CheckedAt() int64 {
	millisecond := r.Expires.Add(-limiter.ReceiptLife).UnixMilli()
	return (millisecond+1)*int64(time.Millisecond) - 1
}

// Part records the charge under one policy.
type Part struct {
	// Policy is the policy's name. Shadow is set if it was in shadow mode.
	Policy string
	Shadow bool
	// Conserve is copied from the [limiter.Call].
	Conserve bool
	// Inline is set if the check brought its own limit.
	Inline bool
	// Recorded is set if the check has taken the receipt's ID to the owner of a durable limit.
	Recorded bool
	// Subject identifies the counters that were charged.
	Subject limiter.Subject
	Place   Place
	// Charged is the estimated cost, or 0 if the check was a peek.
	Charged int64
	// Limits are the limits that were in force. After Open, a renamed limit has its Counter as its
	// Name.
	Limits []limiter.Limit
	// Costs has one element for each limit if the check used named costs, and
	// takes the place of Charged. Otherwise it is nil.
	Costs []Cost
	// Quote holds the prices of the check, and is nil if the policy has none. Its Set is empty after
	// Open; see IsPricedBy.
	Quote *policy.Quote
	// Client is zero unless the settlement can cause threshold events, or the policy had been reset.
	Client Client

	setChecksum uint32 // of Quote.Set, after Open; 0 if unknown
}

// Client is what a threshold event says about a key.
type Client struct {
	Fingerprint limiter.Subject
	// Key is empty unless the operator has opted in.
	Key string
}

// ClearEstimates records that the check has charged nothing. A price per request stays due.
func (p *Part) ClearEstimates() {
	p.Charged = 0
	for i := range p.Costs {
		p.Costs[i].Charged = 0
	}
	if p.Quote == nil {
		return
	}
	for i := range p.Quote.Items {
		if item := &p.Quote.Items[i]; item.Name != limiter.Requests.String() {
			item.Units = 0
		}
	}
}

// Estimate returns what the limit at index i was charged.
func (p *Part) Estimate(i int) int64 {
	if p.Costs == nil {
		return p.Charged
	}
	return p.Costs[i].Charged
}

// Cost is what one limit was charged.
type Cost struct {
	// Name and Unit are the names of the costs that the limit takes, as in
	// policy.LimitCost.
	Name, Unit string
	Charged    int64
}

// Signer signs and opens receipts. It is safe for concurrent use.
type Signer struct {
	tokens token.Signer
	limits limiter.LimitReader
}

// NewSigner returns a Signer that signs with t.
func NewSigner(t token.Signer) *Signer { return &Signer{tokens: t} }

// maxBytes is the largest encoded receipt that fits into a token with its kind and signature.
const maxBytes = token.MaxBytes/4*3 - 32

// Sign returns r as signed text. It fails with ErrTooLong, or if other nodes cannot load a limit's
// time zone by name.
func (s *Signer) Sign(r *Receipt) (string, error) {
	b, err := r.encode()
	if err != nil {
		return "", err
	}
	return s.tokens.Sign(token.Receipt, b), nil
}

// Fits returns the error that Sign would. A receipt that fits still does after its places change
// or its charges decrease.
func (r *Receipt) Fits() error {
	_, err := r.encode()
	return err
}

// Open verifies and decodes a receipt at the wall time now. The error is ErrInvalid or ErrExpired.
func (s *Signer) Open(text string, now time.Time) (*Receipt, error) {
	b, err := s.tokens.Open(token.Receipt, text)
	if err != nil {
		return nil, ErrInvalid
	}
	r, ok := s.decode(b)
	if !ok {
		return nil, ErrInvalid
	}
	if !now.Before(r.Expires) {
		return nil, ErrExpired
	}
	return r, nil
}
