package receipt

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// The version is the first byte of a receipt. Numbers are little-endian or
// varints, and a text follows its length (uint8):
//
//	version, id (2 x uint64), expiry in Unix ms (uvarint, always flagged),
//	node, parts (uint8)
//	for each part: subject (2 x uint64), place and flags (uint8), charged
//	(uvarint, flagged for an inline limit), policy, limits (uint8)
//	for each limit: name, unit (uint8), the name of a money or custom unit, and the
//	output of limiter.AppendLimit, in which the first limit's count is flagged for Recorded
//	after the limits of a part with flagCosts, for each limit: two cost names,
//	charged (uvarint)
//	with flagQuote: the quote; see quote.go
//	with flagClient: fingerprint (2 x uint64), the key's length (uvarint), key
//
// A node refuses a receipt with a flag or a unit that it does not know.
const version = 1

// Flags that share a byte with a part's Place.
const (
	flagShadow   = 0x80
	flagConserve = 0x40
	flagCosts    = 0x20
	flagQuote    = 0x10
	flagClient   = 0x08
)

func (r *Receipt) encode() ([]byte, error) {
	b := []byte{version}
	b = appendPair(b, r.ID.Hi, r.ID.Lo)
	// Without the flag, a node of release 0.7 would not trust the fingerprints of the parts.
	b = codec.AppendFlagged(b, uint64(r.Expires.UnixMilli()), true)
	b = codec.AppendShort(b, r.Node)
	b = append(b, byte(len(r.Parts)))
	for i := range r.Parts {
		var err error
		b, err = r.Parts[i].append(b)
		if err != nil {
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
	if p.Quote != nil {
		place |= flagQuote
	}
	if p.Client != (Client{}) {
		place |= flagClient
	}
	b = appendPair(b, p.Subject.Hi, p.Subject.Lo)
	b = codec.AppendFlagged(append(b, place), uint64(p.Charged), p.Inline)
	b = codec.AppendShort(b, p.Policy)
	b = append(b, byte(len(p.Limits)))
	for i := range p.Limits {
		var err error
		b = append(codec.AppendShort(b, cmp.Or(p.Limits[i].Counter, p.Limits[i].Name)), byte(p.Limits[i].Unit))
		if hasName(p.Limits[i].Unit) {
			b = codec.AppendShort(b, p.Limits[i].UnitName)
		}
		start := len(b)
		b, err = limiter.AppendLimit(b, &p.Limits[i])
		if err != nil {
			return nil, err
		}
		if i == 0 && p.Recorded {
			b = flagCount(b, start)
		}
	}
	for _, c := range p.Costs {
		b = binary.AppendUvarint(codec.AppendShort(codec.AppendShort(b, c.Name), c.Unit), uint64(c.Charged))
	}
	if place&flagQuote != 0 {
		b = p.appendQuote(b)
	}
	if c := &p.Client; place&flagClient != 0 {
		b = appendPair(b, c.Fingerprint.Hi, c.Fingerprint.Lo)
		b = append(binary.AppendUvarint(b, uint64(len(c.Key))), c.Key...)
	}
	return b, nil
}

// countOffset is where the output of limiter.AppendLimit has the count, a uvarint. The flag for Recorded
// is there because a node of release 0.7 looks for it there.
const countOffset = 2

// flagCount flags the count of the encoded limit at b[start:]; see codec.AppendFlagged.
func flagCount(b []byte, start int) []byte {
	at := start + countOffset
	count, size := binary.Uvarint(b[at:])
	return slices.Replace(b, at, at+size, codec.AppendFlagged(nil, count, true)...)
}

// hasFlaggedCount reports whether flagCount was applied to a valid encoded limit.
func hasFlaggedCount(limit []byte) bool {
	d := codec.Reader{Rest: limit[countOffset:]}
	_, flagged := d.Flagged()
	return flagged
}

// hasName reports whether a limit with the unit u has a UnitName.
func hasName(u limiter.Unit) bool { return u == limiter.Money || u == limiter.Custom }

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
	r.ID.Hi = d.Uint64()
	r.ID.Lo = d.Uint64()
	expires, _ := d.Flagged()
	r.Expires = time.UnixMilli(int64(expires))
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
func readPart(d *codec.Reader, p *Part, limits *limiter.LimitReader) {
	p.Subject.Hi = d.Uint64()
	p.Subject.Lo = d.Uint64()
	place := d.Uint8()
	p.Place = Place(place &^ (flagShadow | flagConserve | flagCosts | flagQuote | flagClient))
	p.Shadow = place&flagShadow != 0
	p.Conserve = place&flagConserve != 0
	charged, inline := d.Flagged()
	p.Charged = int64(charged)
	p.Inline = inline
	p.Policy = string(d.Short())
	n := int(d.Uint8())
	d.Bad = d.Bad || p.Place > Share || p.Charged < 0 || n < 1 || n > limiter.MaxCharges
	for !d.Bad && len(p.Limits) < n {
		name := string(d.Short())
		unit := limiter.Unit(d.Uint8())
		var unitName string
		if hasName(unit) {
			unitName = string(d.Short())
		}
		var l limiter.Limit
		rest, ok := limits.Read(d.Rest, &l)
		if ok && len(p.Limits) == 0 {
			p.Recorded = hasFlaggedCount(d.Rest)
		}
		l.Name = name
		l.Unit = unit
		l.UnitName = unitName
		d.Rest = rest
		d.Bad = d.Bad || !ok || l.Validate() != nil
		p.Limits = append(p.Limits, l)
	}
	for place&flagCosts != 0 && !d.Bad && len(p.Costs) < n {
		c := Cost{Name: string(d.Short()), Unit: string(d.Short()), Charged: int64(d.Uvarint())}
		d.Bad = d.Bad || c.Charged < 0
		p.Costs = append(p.Costs, c)
	}
	if place&flagQuote != 0 {
		p.readQuote(d)
	}
	if place&flagClient != 0 {
		p.Client = Client{Fingerprint: limiter.Subject{Hi: d.Uint64(), Lo: d.Uint64()}, Key: string(d.Bytes(maxBytes))}
	}
}
