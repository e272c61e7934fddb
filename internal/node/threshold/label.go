package threshold

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// idNamespace separates the IDs of events from subjects. No policy can have this name.
const idNamespace = "\x00event"

// label is what the events of a call need, and its owner does not know. Labels are stored, so a later
// release may only append fields.
type label struct {
	// nonce is random, and distinguishes the call from all others. It is 0 if the label is not sent.
	nonce uint64
	// node received the call at the time sentAt, in Unix ns, and had these receivers.
	node      string
	sentAt    int64
	receivers receivers

	policy      string
	shadow      bool
	fingerprint limiter.Subject
	key         string
	limits      []limitLabel
}

type limitLabel struct {
	tag                  uint64
	name, unit, currency string
	alignFirst           bool
}

func labelOfLimit(l *limiter.Limit, tag uint64) limitLabel {
	described := limitLabel{tag: tag, name: l.Name, unit: l.UnitLabel(), alignFirst: l.Align == limiter.AlignFirst}
	if l.Unit == limiter.Money {
		described.currency = l.UnitName
	}
	return described
}

func (l *label) encode() string {
	b := make([]byte, 0, 256)
	for _, n := range [...]uint64{l.nonce, uint64(l.sentAt), l.fingerprint.Hi, l.fingerprint.Lo} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	b = append(b, byte(l.receivers))
	b = appendFlag(b, l.shadow)
	b = appendTexts(b, l.node, l.policy, l.key)
	b = append(b, byte(len(l.limits)))
	for _, limit := range l.limits {
		b = binary.LittleEndian.AppendUint64(b, limit.tag)
		b = appendFlag(b, limit.alignFirst)
		b = appendTexts(b, limit.name, limit.unit, limit.currency)
	}
	return string(b)
}

func appendFlag(b []byte, flag bool) []byte {
	if flag {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendTexts(b []byte, texts ...string) []byte {
	for _, text := range texts {
		b = binary.AppendUvarint(b, uint64(len(text)))
		b = append(b, text...)
	}
	return b
}

// decodeLabel returns the zero label if encoded is malformed. That has no receivers, so no node delivers it.
func decodeLabel(encoded string) label {
	r := codec.Reader{Rest: []byte(encoded)}
	text := func() string { return string(r.Take(r.Uvarint())) }
	l := label{
		nonce:       r.Uint64(),
		sentAt:      int64(r.Uint64()),
		fingerprint: limiter.Subject{Hi: r.Uint64(), Lo: r.Uint64()},
		receivers:   receivers(r.Uint8()),
		shadow:      r.Uint8() != 0,
		node:        text(),
		policy:      text(),
		key:         text(),
	}
	for range r.Uint8() {
		l.limits = append(l.limits, limitLabel{tag: r.Uint64(), alignFirst: r.Uint8() != 0, name: text(), unit: text(), currency: text()})
	}
	if r.Bad {
		return label{}
	}
	return l
}

// describe returns e as its receivers get it. Every node derives the same ID.
func (l *label) describe(e *ledger.Event, identity cluster.Identity) policy.ThresholdEvent {
	var limit limitLabel
	if i := slices.IndexFunc(l.limits, func(other limitLabel) bool { return other.tag == e.Tag }); i >= 0 {
		limit = l.limits[i]
	}
	event := policy.ThresholdEvent{
		Time: time.Unix(0, e.At), Policy: l.policy, Limit: limit.name, Shadow: l.shadow,
		Threshold: int(e.Percent), Used: e.Used, Count: e.Count, Unit: limit.unit, Currency: limit.currency,
		Fingerprint: l.fingerprint.String(), Key: l.key,
	}
	if e.PeriodEnd != 0 {
		event.PeriodStart = time.Unix(0, e.PeriodStart).UTC()
		event.PeriodEnd = time.Unix(0, e.PeriodEnd).UTC()
	}
	period := event.PeriodEnd.UnixMilli()
	if limit.alignFirst && e.PeriodEnd != 0 && l.nonce != 0 {
		// Such a period can end at any moment, so two nodes may round its end differently. Only one
		// call crosses a durable threshold in a period, so that call can stand for the period.
		period = int64(l.nonce)
	}
	id := identity.Subject(idNamespace, fmt.Sprint(e.Subject.Hi, e.Subject.Lo, e.Tag, e.Percent, e.Count, period))
	event.ID = fmt.Sprintf("evt_%016x%016x", id.Hi, id.Lo)
	return event
}
