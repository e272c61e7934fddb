package lease

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// leaseTokenVersion is the first byte of a token. The lease's ID and its TTL in ns (uvarint)
// follow. Each part then has the policy's name, the subject, the name of the node whose share
// granted it, and the number of limits. Each limit has its tag, its count and period in ns
// (uvarints), and its name. Names are prefixed with a length byte. A token holds no key.
const leaseTokenVersion = 1

// Renew implements murmurate.Node.Renew.
func (k *Keeper) Renew(ctx context.Context, text string, ttl time.Duration) (policy.Grant, error) {
	h, err := k.openToken(text)
	if err != nil {
		return policy.Grant{}, err
	}
	if ttl != 0 {
		if err := h.checkTTL(ttl); err != nil {
			return policy.Grant{}, err
		}
		h.ttl = ttl
	}
	asks, err := k.renewSlots(ctx, h)
	if err != nil {
		return policy.Grant{}, err
	}
	return policy.Grant{Decision: h.decision(asks), Token: text, TTL: h.ttl}, nil
}

// Release implements murmurate.Node.Release.
func (k *Keeper) Release(ctx context.Context, text string) (released bool, err error) {
	h, err := k.openToken(text)
	if err != nil {
		return false, err
	}
	h.renewed = time.Now() // at the latest
	retry, err := k.releaseSlots(context.WithoutCancel(ctx), h)
	if retry {
		k.releaseSoon(h)
	}
	return err == nil, nil
}

func (h *holding) checkTTL(ttl time.Duration) error {
	if ttl < limiter.MinPeriod {
		return &policy.InputError{Field: "ttl_ms", Detail: fmt.Sprintf("must be at least %v", limiter.MinPeriod)}
	}
	for i := range h.parts {
		for j, c := range h.parts[i].charges {
			if ttl > c.Limit.Period {
				return &policy.InputError{Field: "ttl_ms", Detail: fmt.Sprintf("must be at most %d, the ttl of limit %q", c.Limit.Period.Milliseconds(), h.parts[i].names[j])}
			}
		}
	}
	return nil
}

// tokenOf returns a signed token with which any node can renew or release h.
func (k *Keeper) tokenOf(h *holding) string { return k.tokens.Sign(token.Lease, h.encode()) }

// openToken verifies and decodes a token from tokenOf. The error is a policy.ErrInput.
func (k *Keeper) openToken(text string) (*holding, error) {
	payload, err := k.tokens.Open(token.Lease, text)
	if err == nil {
		if h, ok := decodeHolding(payload); ok {
			return h, nil
		}
		err = token.ErrInvalid
	}
	return nil, &policy.InputError{Field: "lease", Detail: "is not what this cluster gave: " + err.Error()}
}

func (h *holding) encode() []byte {
	const usualBytes = 128
	b := append(make([]byte, 0, usualBytes), leaseTokenVersion)
	b = binary.LittleEndian.AppendUint64(b, h.id.Hi)
	b = binary.LittleEndian.AppendUint64(b, h.id.Lo)
	b = binary.AppendUvarint(b, uint64(h.ttl))
	for i := range h.parts {
		p := &h.parts[i]
		b = codec.AppendShort(b, p.policy)
		b = binary.LittleEndian.AppendUint64(b, p.subject.Hi)
		b = binary.LittleEndian.AppendUint64(b, p.subject.Lo)
		b = codec.AppendShort(b, p.share)
		b = append(b, byte(len(p.charges)))
		for j, c := range p.charges {
			b = binary.LittleEndian.AppendUint64(b, c.Tag)
			b = binary.AppendUvarint(b, uint64(c.Limit.Count))
			b = binary.AppendUvarint(b, uint64(c.Limit.Period))
			b = codec.AppendShort(b, p.names[j])
		}
	}
	return b
}

// decodeHolding reads what encode wrote. ok is false for anything else.
func decodeHolding(b []byte) (h *holding, ok bool) {
	d := codec.Reader{Rest: b}
	if d.Uint8() != leaseTokenVersion {
		return nil, false
	}
	h = &holding{id: limiter.LeaseID{Hi: d.Uint64(), Lo: d.Uint64()}, ttl: time.Duration(d.Uvarint())}
	for len(d.Rest) > 0 {
		p := leasePart{policy: string(d.Short()), subject: limiter.Subject{Hi: d.Uint64(), Lo: d.Uint64()}, share: string(d.Short())}
		n := int(d.Uint8())
		if n == 0 || n > limiter.MaxCharges {
			return nil, false
		}
		for range n {
			l := &limiter.Limit{Algorithm: limiter.Concurrency}
			c := limiter.Charge{Limit: l, Tag: d.Uint64(), Cost: 1, Group: limiter.Group(p.policy)}
			l.Count = int64(d.Uvarint())
			l.Period = time.Duration(d.Uvarint())
			p.charges = append(p.charges, c)
			p.names = append(p.names, string(d.Short()))
			if l.Validate() != nil {
				return nil, false
			}
		}
		h.parts = append(h.parts, p)
	}
	return h, !d.Bad && h.id != limiter.LeaseID{} && h.ttl > 0
}
