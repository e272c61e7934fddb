package wire

import (
	"errors"
	"fmt"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Op says what a call asks for.
type Op uint8

// The numbers are part of the protocol.
const (
	// Check decides Request.
	Check Op = 1 + iota
	// Acquire decides Request and grants a lease.
	Acquire
	// Admit is Acquire if a concurrency limit applies, and otherwise Check.
	Admit
	// Settle settles the receipt in Token at Request.Costs or, without those, Request.Cost.
	Settle
	// Renew renews the lease in Token.
	Renew
	// Release releases the lease in Token.
	Release
	// Pause pauses the key of Request for Request.TTL.
	Pause
	// SettleUsage settles the receipt in Token at Usage, Model and Request.Costs.
	SettleUsage
	// ReportDenials is a Check with Request.CachedDenials. It has its own number so that a node that does not know
	// the field refuses the call, and does not charge it.
	ReportDenials
)

// These flags are added to the Op of an encoded call, and say which optional fields end it. A node
// ignores unknown fields at the end of a call, but refuses an unknown Op.
const (
	// withCalls announces Partial and Calls of a settlement.
	withCalls Op = 0x10
	// withID announces the request's ID.
	withID Op = 0x20
	// withSettings announces the laterSettings of the inline limit.
	withSettings Op = 0x40
	// withMoreLimits announces further inline limits.
	withMoreLimits Op = 0x80
)

// laterSettings are the settings of a limit that come later in a call than the others. They repeat
// count and burst as text, because those may have a fraction in a money limit.
var laterSettings = [...]string{"count", "burst", "soft", "notify_at", "starts_at"}

// Call is one operation in a batch.
type Call struct {
	Op Op
	// Request is sent without its Attributes: Snapshot takes their place.
	Request  policy.Request
	Snapshot *Snapshot
	Token    string
	// Reserve is set in the Check of a caller that waits; see limiter.Call.Reserve.
	Reserve bool
	// The remaining fields are those of a policy.Settlement.
	Usage, Model string
	SkipUnpriced bool
	Partial      bool
	Calls        []ModelCall
}

// ModelCall is a policy.ModelCall that shares no memory with its source.
type ModelCall struct {
	Usage, Model string
}

// Idempotent reports whether executing the call twice has the effect of executing it once.
func (call *Call) Idempotent() bool {
	if call.Op == ReportDenials {
		return false
	}
	return call.Op >= Settle || call.Request.ID != "" || (call.Op == Check && call.Request.Peek)
}

// Encode returns the encoded call. An inline limit must be valid.
func (call *Call) Encode() []byte {
	size := 24 + len(call.Token) + len(call.Request.Policy) + len(call.Request.Key)
	if call.Snapshot != nil || call.Request.Limit != nil {
		size += 128
	}
	c := coder{out: make([]byte, 0, size)}
	_ = call.code(&c) // only reading fails
	return c.out
}

// Decode reads a call into a zero Call. The error is a policy.ErrInput.
func (call *Call) Decode(data []byte) error {
	c := reader(data)
	err := call.code(c)
	if c.tooMany {
		return errTooMany
	}
	if c.in.Bad || call.Op < Check || call.Op > ReportDenials {
		return &policy.InputError{Field: "call", Detail: "is malformed, or is from a newer client: upgrade the node"}
	}
	if call.Snapshot != nil {
		call.Request.Attributes = call.Snapshot
	}
	return err
}

func (call *Call) code(c *coder) error {
	r := &call.Request
	op := call.Op
	if r.ID != "" {
		op |= withID
	}
	if l := r.Limit; l != nil && (l.Unit == limiter.Money || l.Soft || l.NotifyAt[0] != 0 || l.StartsAt != 0) {
		op |= withSettings
	}
	if call.Partial || len(call.Calls) > 0 {
		op |= withCalls
	}
	if r.MoreLimits != nil {
		op |= withMoreLimits
	}
	number(c, &op)
	if c.reading {
		call.Op = op &^ (withID | withSettings | withCalls | withMoreLimits)
	}
	c.texts(&call.Token, &r.Policy, &r.Key, &r.DefaultKey, &r.FormerKey, &r.Tier)
	c.flags(&r.Peek, &r.Receipt, &call.Reserve)
	c.int(&r.Cost)
	number(c, &r.TTL)
	if optional(c, &r.Costs) {
		c.costs(r.Costs)
	}
	if optional(c, &r.OnUnreachable) {
		number(c, r.OnUnreachable)
		if *r.OnUnreachable > policy.Share {
			c.in.Fail()
		}
	}
	if optional(c, &r.OnCut) {
		number(c, r.OnCut)
	}
	var spec *policy.LimitSpec
	if optional(c, &r.Limit) {
		spec = c.limit(r.Limit)
	}
	if optional(c, &call.Snapshot) {
		call.Snapshot.code(c)
	}
	if op&withID != 0 {
		c.texts(&r.ID)
	}
	if spec != nil && op&withSettings != 0 {
		c.settings(spec)
	}
	if call.Op == SettleUsage {
		c.texts(&call.Usage, &call.Model)
		c.flags(&call.SkipUnpriced)
	}
	if call.Op == ReportDenials && optional(c, &r.CachedDenials) {
		c.cachedDenials(r.CachedDenials)
	}
	if op&withCalls != 0 {
		c.flags(&call.Partial)
		for i := range list(c, &call.Calls, maxItems) {
			c.texts(&call.Calls[i].Usage, &call.Calls[i].Model)
		}
	}
	if op&withMoreLimits != 0 && optional(c, &r.MoreLimits) {
		if err := c.moreLimits(r.MoreLimits); err != nil {
			return err
		}
	}
	if spec == nil {
		return nil
	}
	if c.reading {
		if err := parseLimit(r.Limit, spec); err != nil {
			return err
		}
	}
	c.inMemory(r)
	return nil
}

// inMemory codes a bit for each inline quota of r, which is set if that is InMemory. The bits are left out
// if none is set. No flag announces them, so a node of release 0.7, which needs none, ignores them.
func (c *coder) inMemory(r *policy.Request) {
	var quotas []*limiter.Limit
	if r.Limit.Algorithm == limiter.Quota {
		quotas = append(quotas, r.Limit)
	}
	for i := 0; r.MoreLimits != nil && i < len(*r.MoreLimits); i++ {
		if l := &(*r.MoreLimits)[i]; l.Algorithm == limiter.Quota {
			quotas = append(quotas, l)
		}
	}

	var bits int64
	if c.reading {
		if len(quotas) > 0 && len(c.in.Rest) > 0 {
			c.int(&bits)
		}
		for i, l := range quotas {
			l.InMemory = bits&(1<<i) != 0
		}
		return
	}
	for i, l := range quotas {
		if l.InMemory {
			bits |= 1 << i
		}
	}
	if bits != 0 {
		c.int(&bits)
	}
}

const (
	// maxItems bounds the costs of a call, and the lookups of a snapshot or a reply.
	maxItems = 4096
	// maxValues bounds the values of all lookups of a snapshot together.
	maxValues = 4 * maxItems
)

var errTooMany = &policy.InputError{Field: "request", Detail: fmt.Sprintf(
	"has too many parts: policies may read %d headers, cookies, parameters or costs, with %d values in all", maxItems, maxValues)}

func (c *coder) cachedDenials(report *policy.CachedDenials) {
	c.int(&report.Count)
	for i := range list(c, &report.DeniedBy, maxItems) {
		c.texts(&report.DeniedBy[i])
	}
}

func (c *coder) costs(costs *policy.Costs) {
	var names []string
	for name := range *costs {
		names = append(names, name)
	}
	if c.reading {
		*costs = policy.Costs{}
	}
	for _, name := range list(c, &names, maxItems) {
		cost := (*costs)[name]
		c.texts(&name)
		c.int(&cost)
		if c.reading {
			(*costs)[name] = cost
		}
	}
}

// limit codes an inline limit as a spec, so that a node validates it like one in JSON.
func (c *coder) limit(l *limiter.Limit) *policy.LimitSpec {
	var s policy.LimitSpec
	if !c.reading {
		s = policy.SpecOf(l)
	}
	c.texts(&s.Name, &s.Algorithm, &s.Period, &s.TTL, &s.Align, &s.Timezone, &s.Unit)
	for _, n := range []**int64{&s.Count, &s.Burst, &s.Anchor} {
		if optional(c, n) {
			c.int(*n)
		}
	}
	return &s
}

func (c *coder) moreLimits(limits *[]limiter.Limit) error {
	for i := range list(c, limits, policy.MaxInlineLimits) {
		l := &(*limits)[i]
		spec := c.limit(l)
		c.settings(spec)
		if !c.reading {
			continue
		}
		if err := parseLimit(l, spec); err != nil {
			return err
		}
	}
	return nil
}

// settings codes the laterSettings of s.
func (c *coder) settings(s *policy.LimitSpec) {
	for _, name := range laterSettings {
		value := s.Get(name)
		c.texts(&value)
		if c.reading && value != "" && s.Set(name, value) != nil {
			c.in.Fail()
		}
	}
}

// parseLimit sets l to the limit that s describes.
func parseLimit(l *limiter.Limit, s *policy.LimitSpec) error {
	limit, err := s.Limit()
	if input, ok := errors.AsType[*policy.InputError](err); ok {
		return &policy.InputError{Field: "limit." + input.Field, Detail: input.Detail}
	}
	*l = limit
	return err
}
