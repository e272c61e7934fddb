package receipt

import (
	"cmp"
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/transport"
)

// The version is the first byte of a receipt. Numbers are little-endian or
// varints, and a text follows its length (uint8):
//
//	version, id (2 x uint64), expiry in Unix ms (uvarint), node, parts (uint8)
//	for each part: subject (2 x uint64), place and flags (uint8), charged
//	(uvarint, flagged for an inline limit), policy, limits (uint8)
//	for each limit: name, unit (uint8), and the output of transport.AppendLimit
//	after the limits of a part with flagCosts, for each limit: two cost names,
//	charged (uvarint)
//
// Nodes without named costs refuse flagCosts as an unknown place, and open every
// other receipt.
const version = 1

// Flags that share a byte with a part's Place.
const (
	flagShadow   = 0x80
	flagConserve = 0x40
	flagCosts    = 0x20
)

func (r *Receipt) encode() ([]byte, error) {
	b := []byte{version}
	b = appendPair(b, r.ID.Hi, r.ID.Lo)
	b = binary.AppendUvarint(b, uint64(r.Expires.UnixMilli()))
	b = codec.AppendShort(b, r.Node)
	b = append(b, byte(len(r.Parts)))
	for i := range r.Parts {
		var err error
		if b, err = r.Parts[i].append(b); err != nil {
			return nil, err
		}
	}
	if len(r.Parts) > 255 || len(b) > maxBytes {
		return nil, ErrTooLong
	}
	return b, nil
}

func (p *Part) append(b []byte) ([]byte, error) {
	place := byte(p.Place)
	if p.Shadow {
		place |= flagShadow
	}
	if p.Conserve {
		place |= flagConserve
	}
	if p.Costs != nil {
		place |= flagCosts
	}
	b = appendPair(b, p.Subject.Hi, p.Subject.Lo)
	b = codec.AppendFlagged(append(b, place), uint64(p.Charged), p.Inline)
	b = codec.AppendShort(b, p.Policy)
	b = append(b, byte(len(p.Limits)))
	for i := range p.Limits {
		var err error
		b = append(codec.AppendShort(b, cmp.Or(p.Limits[i].Counter, p.Limits[i].Name)), byte(p.Limits[i].Unit))
		if b, err = transport.AppendLimit(b, &p.Limits[i]); err != nil {
			return nil, err
		}
	}
	for _, c := range p.Costs {
		b = binary.AppendUvarint(codec.AppendShort(codec.AppendShort(b, c.Name), c.Unit), uint64(c.Charged))
	}
	return b, nil
}

func appendPair(b []byte, hi, lo uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, hi), lo)
}

// decode reads what encode wrote.
func (s *Signer) decode(b []byte) (*Receipt, bool) {
	d := codec.Reader{Rest: b}
	if d.Uint8() != version {
		return nil, false
	}
	r := new(Receipt)
	r.ID.Hi, r.ID.Lo = d.Uint64(), d.Uint64()
	r.Expires = time.UnixMilli(int64(d.Uvarint()))
	r.Node = string(d.Short())
	r.Parts = make([]Part, d.Uint8())
	for i := range r.Parts {
		readPart(&d, &r.Parts[i], &s.limits)
		if d.Bad {
			return nil, false
		}
	}
	return r, !d.Bad && len(d.Rest) == 0
}

// readPart decodes one part into p. It sets d.Bad if the part is invalid.
func readPart(d *codec.Reader, p *Part, limits *transport.LimitReader) {
	p.Subject.Hi, p.Subject.Lo = d.Uint64(), d.Uint64()
	place := d.Uint8()
	p.Place = Place(place &^ (flagShadow | flagConserve | flagCosts))
	p.Shadow, p.Conserve = place&flagShadow != 0, place&flagConserve != 0
	charged, inline := d.Flagged()
	p.Charged, p.Inline = int64(charged), inline
	p.Policy = string(d.Short())
	n := int(d.Uint8())
	d.Bad = d.Bad || p.Place > Share || p.Charged < 0 || n < 1 || n > limiter.MaxCharges
	for !d.Bad && len(p.Limits) < n {
		name, unit := string(d.Short()), limiter.Unit(d.Uint8())
		var l limiter.Limit
		rest, ok := limits.Read(d.Rest, &l)
		l.Name, l.Unit, d.Rest = name, unit, rest
		d.Bad = d.Bad || !ok || l.Validate() != nil
		p.Limits = append(p.Limits, l)
	}
	for place&flagCosts != 0 && !d.Bad && len(p.Costs) < n {
		c := Cost{Name: string(d.Short()), Unit: string(d.Short()), Charged: int64(d.Uvarint())}
		d.Bad = d.Bad || c.Charged < 0
		p.Costs = append(p.Costs, c)
	}
}
