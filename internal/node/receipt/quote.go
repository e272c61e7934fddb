package receipt

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/policy"
)

// A quote is encoded as:
//
//	per (uvarint), items (uint8)
//	for each item: name, price (varint), units (uvarint); exactMark and the exact price may precede the price
//	for each step: input tokens (uvarint), per (uvarint), and the price of each named item
//
// An item without a name is not a cost. If its price is stepsMark, its units are the number of steps.
// Otherwise its price is the checksum of the set's name, and it has no units.
//
// The marks are below policy.NoPrice, so no price can be taken for one.
const (
	exactMark = -2
	stepsMark = -3
)

// IsPricedBy reports whether the Quote of p, a part of an opened receipt, is that of the named price set.
func (p *Part) IsPricedBy(set string) bool { return p.setChecksum == checksum(set) }

func checksum(set string) uint32 { return crc32.ChecksumIEEE([]byte(set)) }

func (p *Part) appendQuote(b []byte) []byte {
	q := p.Quote
	extras := make([]policy.QuoteItem, 0, 2)
	sum := p.setChecksum
	if q.Set != "" {
		sum = checksum(q.Set)
	}
	if sum != 0 {
		extras = append(extras, policy.QuoteItem{Price: policy.Amount(sum)})
	}
	if len(q.Above) > 0 {
		extras = append(extras, policy.QuoteItem{Price: stepsMark, Units: int64(len(q.Above))})
	}
	b = binary.AppendUvarint(b, uint64(q.Per))
	b = append(b, byte(len(q.Items)+len(extras)))
	b = appendItems(b, q.Items)
	b = appendItems(b, extras)
	for _, step := range q.Above {
		b = binary.AppendUvarint(b, uint64(step.InputTokens))
		b = binary.AppendUvarint(b, uint64(step.Per))
		for _, item := range step.Items {
			b = appendPrice(b, item)
		}
	}
	return b
}

func appendItems(b []byte, items []policy.QuoteItem) []byte {
	for _, item := range items {
		b = codec.AppendShort(b, item.Name)
		b = appendPrice(b, item)
		b = binary.AppendUvarint(b, uint64(item.Units))
	}
	return b
}

func appendPrice(b []byte, item policy.QuoteItem) []byte {
	if item.Exact != "" {
		b = binary.AppendVarint(b, exactMark)
		b = codec.AppendShort(b, item.Exact)
	}
	return binary.AppendVarint(b, int64(item.Price))
}

// readQuote reads what appendQuote wrote. It sets d.Bad if the quote is invalid.
func (p *Part) readQuote(d *codec.Reader) {
	q := &policy.Quote{Per: int64(d.Uvarint())}
	var steps int64
	for range d.Uint8() {
		item := readPrice(d, string(d.Short()))
		item.Units = int64(d.Uvarint())
		switch {
		case item.Name == "" && item.Price == stepsMark:
			steps = item.Units
		case item.Price < policy.NoPrice || item.Units < 0:
			d.Bad = true
		case item.Name == "":
			p.setChecksum = uint32(item.Price)
		default:
			q.Items = append(q.Items, item)
		}
	}
	for ; steps > 0 && !d.Bad; steps-- {
		step := policy.QuoteStep{InputTokens: int64(d.Uvarint()), Per: int64(d.Uvarint())}
		for i := range q.Items {
			item := readPrice(d, q.Items[i].Name)
			d.Bad = d.Bad || item.Price < policy.NoPrice
			step.Items = append(step.Items, item)
		}
		q.Above = append(q.Above, step)
	}
	p.Quote = q
}

func readPrice(d *codec.Reader, name string) policy.QuoteItem {
	item := policy.QuoteItem{Name: name, Price: policy.Amount(d.Varint())}
	if item.Price == exactMark {
		item.Exact = string(d.Short())
		item.Price = policy.Amount(d.Varint())
	}
	return item
}
