package usage

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/limiter"
)

// A response lists partitions, each with its number, the number of its rows, and the rows. A row has:
//
//   - the index of its terms in the response, followed by the terms if they are new;
//   - flags, followed by the fingerprint and the key if they differ from those of the row before;
//   - the usage, followed by the excess unless that is all usage beyond the count.
//
// If those partitions lack periods that the list selects, it ends with notAPartition and the time since which they are complete.

const notAPartition = -1

// The flags of a row.
const (
	flagNewKey = 1 << iota
	flagExcess
)

// The flags of terms. The tier follows them.
const (
	flagUnsettled = 1 << iota
	flagTier
)

// encoder builds a response.
type encoder struct {
	response []byte
	indexes  map[*terms]int
}

func (e *encoder) addPartition(p int, rows []row) {
	b := codec.AppendVarints(e.response, int64(p), int64(len(rows)))
	var previous row
	for _, r := range rows {
		b = e.appendTerms(b, r.terms)
		isNewKey := r.fingerprint != previous.fingerprint || r.key != previous.key
		hasExcess := r.excess != r.beyondCount()
		b = append(b, codec.FlagIf(isNewKey, flagNewKey)|codec.FlagIf(hasExcess, flagExcess))
		if isNewKey {
			b = codec.AppendWords(b, r.fingerprint.Hi, r.fingerprint.Lo)
			b = appendText(b, r.key)
		}
		b = binary.AppendVarint(b, r.used)
		if hasExcess {
			b = binary.AppendVarint(b, r.excess)
		}
		previous = r
	}
	e.response = b
}

func (e *encoder) addCompleteSince(at int64) {
	e.response = codec.AppendVarints(e.response, notAPartition, at)
}

func (e *encoder) appendTerms(b []byte, t *terms) []byte {
	if index, known := e.indexes[t]; known {
		return binary.AppendUvarint(b, uint64(index))
	}
	index := len(e.indexes)
	e.indexes[t] = index
	b = binary.AppendUvarint(b, uint64(index))
	b = codec.AppendWords(b, t.tag)
	b = appendText(b, t.name)
	b = appendText(b, t.unit)
	b = appendText(b, t.currency)
	b = codec.AppendVarints(b, t.start, t.end, t.count)
	b = append(b, codec.FlagIf(t.unsettled, flagUnsettled)|codec.FlagIf(t.tier != "", flagTier))
	if t.tier != "" {
		b = appendText(b, t.tier)
	}
	return b
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// answers collects the responses to one request.
type answers struct {
	byPartition map[int][]row
	// rows is the memory of byPartition.
	rows []row
	// completeSince is the latest of all responses, or 0. It outlasts reset.
	completeSince int64
}

func (a *answers) reset() {
	a.byPartition = make(map[int][]row)
	clear(a.rows)
	a.rows = a.rows[:0]
}

func (a *answers) add(response []byte) error {
	var pacer sched.Pacer
	d := decoder{Reader: codec.Reader{Rest: response}}
	for len(d.Rest) > 0 {
		pacer.Pace()
		p := int(d.Varint())
		if p == notAPartition {
			a.completeSince = max(a.completeSince, d.Varint())
			break
		}
		first := len(a.rows)
		var r row
		for n := d.Varint(); n > 0 && !d.Bad; n-- {
			r.terms = d.terms()
			flags := d.Uint8()
			if flags&flagNewKey != 0 {
				r.fingerprint = limiter.Subject{Hi: d.Uint64(), Lo: d.Uint64()}
				r.key = d.text()
			}
			r.used = d.Varint()
			r.excess = r.beyondCount()
			if flags&flagExcess != 0 {
				r.excess = d.Varint()
			}
			a.rows = append(a.rows, r)
		}
		if d.Bad {
			return errMalformed
		}
		a.byPartition[p] = a.rows[first:]
	}
	return nil
}

type decoder struct {
	codec.Reader
	known []*terms
}

func (d *decoder) text() string { return string(d.Take(d.Uvarint())) }

func (d *decoder) terms() *terms {
	if index := d.Uvarint(); index < uint64(len(d.known)) {
		return d.known[index]
	}
	t := &terms{
		tag: d.Uint64(), name: d.text(), unit: d.text(), currency: d.text(),
		start: d.Varint(), end: d.Varint(), count: d.Varint(),
	}
	flags := d.Uint8()
	t.unsettled = flags&flagUnsettled != 0
	if flags&flagTier != 0 {
		t.tier = d.text()
	}
	d.known = append(d.known, t)
	return t
}
