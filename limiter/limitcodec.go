package limiter

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"
	"unique"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// This file has the encoding of a limit. Peers, receipts and stored data all use it, so it never changes.

// MaxZoneBytes bounds the name of a time zone in an encoded limit.
const MaxZoneBytes = 64

// durableBit is set in the alignment byte of a durable limit.
const durableBit = 0x80

// billingBit is set in the alignment byte if the output of appendBilling follows the burst.
const billingBit = 0x40

// spillBit is set in the alignment byte if SpillTo comes next, after any output of appendBilling.
const spillBit = 0x20

// The first byte of appendBilling has these flags, and above them the number of thresholds.
const (
	billingSoft = 1 << iota
	billingMoney
	billingLengthShift = iota
)

// AppendLimit appends the fields of l that an owner needs: all except the name, which the tag
// covers, and a unit other than money, which does not affect decisions. It returns an error if
// other nodes cannot load the limit's time zone by name.
func AppendLimit(b []byte, l *Limit) ([]byte, error) {
	if !hasPortableZone(l) {
		return b, fmt.Errorf("zone %q of limit %q: other nodes cannot know it; use a name of the time zone database", l.Zone, l.Name)
	}
	align := byte(l.Align)
	if l.Durable {
		align |= durableBit
	}
	if l.Soft || l.Unit == Money || l.NotifyAt[0] != 0 || l.StartsAt != 0 {
		align |= billingBit
	}
	if l.SpillTo != "" {
		align |= spillBit
	}
	b = append(b, byte(l.Algorithm), align)
	b = binary.AppendUvarint(b, uint64(l.Count))
	b = binary.AppendUvarint(b, uint64(l.Period))
	b = binary.AppendUvarint(b, uint64(l.Burst))
	if align&billingBit != 0 {
		b = appendBilling(b, l)
	}
	if align&spillBit != 0 {
		b = codec.AppendShort(b, l.SpillTo)
	}
	if l.Align != AlignCalendar {
		return b, nil
	}
	b = append(b, byte(l.Calendar))
	b = binary.AppendUvarint(b, uint64(l.Anchor))
	if l.Zone == nil {
		return append(b, 0), nil
	}
	return codec.AppendShort(b, l.Zone.String()), nil
}

// LimitReader decodes what [AppendLimit] wrote, and caches the time zones that it loads. The
// zero value is ready to use. It is safe for concurrent use.
type LimitReader struct{ zones zoneCache }

// Read decodes a limit, without its name, from the front of b into l, and returns the remaining
// bytes. ok is false if b does not start with a valid limit.
func (r *LimitReader) Read(b []byte, l *Limit) (rest []byte, ok bool) {
	d := codec.Reader{Rest: b}
	ok = r.Decode(&d, l)
	return d.Rest, ok
}

// Decode is like Read, for a limit within a larger message.
func (r *LimitReader) Decode(d *codec.Reader, l *Limit) bool {
	*l = Limit{Algorithm: Algorithm(d.Uint8())}
	align := d.Uint8()
	l.Align = Align(align &^ (durableBit | billingBit | spillBit))
	l.Durable = align&durableBit != 0
	l.Count = int64(d.Uvarint())
	l.Period = time.Duration(d.Uvarint())
	l.Burst = int64(d.Uvarint())
	if align&billingBit != 0 {
		decodeBilling(d, l)
	}
	if align&spillBit != 0 {
		l.SpillTo = unique.Make(string(d.Short())).Value() // interned, to allocate nothing
	}
	if l.Align == AlignCalendar {
		l.Calendar = Calendar(d.Uint8())
		l.Anchor = int(d.Uvarint())
		if name := d.Short(); len(name) > 0 {
			zone, err := r.zones.find(name)
			if err != nil {
				return false
			}
			l.Zone = zone
		}
	}
	return !d.Bad && l.Validate() == nil
}

// appendBilling appends a byte of flags, the thresholds and StartsAt in ns (uvarints), and the
// currency of a money limit.
func appendBilling(b []byte, l *Limit) []byte {
	thresholds := l.NotifyAt[:]
	if end := slices.Index(thresholds, 0); end >= 0 {
		thresholds = thresholds[:end]
	}
	flags := byte(len(thresholds)) << billingLengthShift
	if l.Soft {
		flags |= billingSoft
	}
	if l.Unit == Money {
		flags |= billingMoney
	}
	b = append(b, flags)
	for _, percent := range thresholds {
		b = binary.AppendUvarint(b, uint64(percent))
	}
	b = binary.AppendUvarint(b, uint64(l.StartsAt))
	if l.Unit == Money {
		b = codec.AppendShort(b, l.UnitName)
	}
	return b
}

// decodeBilling reads the output of appendBilling into l.
func decodeBilling(d *codec.Reader, l *Limit) {
	flags := d.Uint8()
	n := int(flags >> billingLengthShift)
	if n > len(l.NotifyAt) {
		d.Fail()
		return
	}
	for i := range n {
		l.NotifyAt[i] = uint16(min(d.Uvarint(), math.MaxUint16))
	}
	l.Soft = flags&billingSoft != 0
	l.StartsAt = time.Duration(d.Uvarint())
	if flags&billingMoney != 0 {
		l.Unit = Money
		l.UnitName = unique.Make(string(d.Short())).Value() // interned, to allocate nothing
	}
}

// hasPortableZone reports whether a peer can load the limit's time zone by its name.
func hasPortableZone(l *Limit) bool {
	if l.Zone == nil {
		return true
	}
	name := l.Zone.String()
	return name != time.Local.String() && len(name) <= MaxZoneBytes
}
