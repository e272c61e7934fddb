package transport

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// durableBit is set in the alignment byte of a durable limit.
const durableBit = 0x80

// AppendLimit appends the fields of l that an owner needs: all except the name, which the tag
// covers, and the unit, which does not affect decisions. It returns an error if other nodes
// cannot load the limit's time zone by name.
func AppendLimit(b []byte, l *limiter.Limit) ([]byte, error) {
	if !hasPortableZone(l) {
		return b, fmt.Errorf("transport: zone %q of limit %q: other nodes cannot know it; use a name of the time zone database", l.Zone, l.Name)
	}
	align := byte(l.Align)
	if l.Durable {
		align |= durableBit
	}
	b = append(b, byte(l.Algorithm), align)
	b = binary.AppendUvarint(b, uint64(l.Count))
	b = binary.AppendUvarint(b, uint64(l.Period))
	b = binary.AppendUvarint(b, uint64(l.Burst))
	if l.Align != limiter.AlignCalendar {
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
func (r *LimitReader) Read(b []byte, l *limiter.Limit) (rest []byte, ok bool) {
	d := codec.Reader{Rest: b}
	ok = decodeLimit(&d, l, &r.zones)
	return d.Rest, ok
}

// decodeLimit reads a limit and reports whether it is valid.
func decodeLimit(d *codec.Reader, l *limiter.Limit, z *zoneCache) bool {
	*l = limiter.Limit{Algorithm: limiter.Algorithm(d.Uint8())}
	align := d.Uint8()
	l.Align, l.Durable = limiter.Align(align&^durableBit), align&durableBit != 0
	l.Count = int64(d.Uvarint())
	l.Period = time.Duration(d.Uvarint())
	l.Burst = int64(d.Uvarint())
	if l.Align == limiter.AlignCalendar {
		l.Calendar = limiter.Calendar(d.Uint8())
		l.Anchor = int(d.Uvarint())
		if name := d.Short(); len(name) > 0 {
			zone, err := z.find(name)
			if err != nil {
				return false
			}
			l.Zone = zone
		}
	}
	return !d.Bad && l.Validate() == nil
}

// hasPortableZone reports whether a peer can load the limit's time zone by its name.
func hasPortableZone(l *limiter.Limit) bool {
	if l.Zone == nil {
		return true
	}
	name := l.Zone.String()
	return name != time.Local.String() && len(name) <= maxZoneBytes
}
