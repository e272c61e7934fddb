package policy

import (
	"encoding/base64"
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// The text is base64 of a version byte and, for each counter: the policy, the subject and tag
// (3 x uint64), the units and usage (uvarints), and the receipt.
const version = 1

// maxCounters bounds the work that one text can cause.
const maxCounters = 4096

// The counters of one check share a receipt, so it is written only when it changes.
const (
	sameReceipt = 0
	newReceipt  = 1 // followed by its length (uvarint) and text
)

// EncodeCharged returns counters as text, which is empty if there are none.
func EncodeCharged(counters []ChargedCounter) string {
	if len(counters) == 0 {
		return ""
	}
	b := append(make([]byte, 0, 128), version)
	receipt := ""
	for i := range counters {
		c := &counters[i]
		b = codec.AppendShort(b, c.Policy)
		for _, word := range [...]uint64{c.Subject.Hi, c.Subject.Lo, c.Tag} {
			b = binary.LittleEndian.AppendUint64(b, word)
		}
		for _, n := range [...]int64{c.Units, c.Usage} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		if c.Receipt == receipt {
			b = append(b, sameReceipt)
			continue
		}
		receipt = c.Receipt
		b = append(b, newReceipt)
		b = binary.AppendUvarint(b, uint64(len(receipt)))
		b = append(b, receipt...)
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// DecodeCharged reads the result of Encode. ok is false for any other text.
func DecodeCharged(text string) (counters []ChargedCounter, ok bool) {
	if text == "" {
		return nil, true
	}
	data, err := base64.RawURLEncoding.DecodeString(text)
	in := codec.Reader{Rest: data}
	if err != nil || in.Uint8() != version {
		return nil, false
	}
	receipt := ""
	for len(in.Rest) > 0 {
		c := ChargedCounter{
			Policy:  string(in.Short()),
			Subject: limiter.Subject{Hi: in.Uint64(), Lo: in.Uint64()},
			Tag:     in.Uint64(),
			Units:   int64(in.Uvarint()),
			Usage:   int64(in.Uvarint()),
		}
		if in.Uint8() == newReceipt {
			receipt = string(in.Bytes(len(in.Rest)))
		}
		c.Receipt = receipt
		if in.Bad || c.Units < 0 || len(counters) == maxCounters {
			return nil, false
		}
		counters = append(counters, c)
	}
	return counters, true
}
