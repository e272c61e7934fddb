package usage

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/ring"
)

// place is where a row is in a list. The zero value is before all rows.
type place struct {
	// Lo is that of the fingerprint, and determines the partition.
	Lo, Tag uint64
	End     int64
}

func (p place) partition() int { return ring.Partition(limiter.Subject{Lo: p.Lo}.Point()) }

func (p place) compare(other place) int {
	return cmp.Or(cmp.Compare(p.partition(), other.partition()), cmp.Compare(p.Lo, other.Lo), cmp.Compare(p.Tag, other.Tag), cmp.Compare(p.End, other.End))
}

// cursor says where a list goes on.
type cursor struct {
	// Began is the time of the list's first page.
	Began int64
	// The list goes on in Partition, with the rows after After.
	Partition uint16
	After     place
	// Checksum covers the other fields and the query.
	Checksum uint32
	// CompleteSince is 0 unless an earlier page has lacked dropped periods. Only then is it encoded, so that
	// a node of release 0.7 can continue any other list.
	CompleteSince int64
}

const completeSinceBytes = 8

func (c cursor) checksum(q *policy.UsageQuery) uint32 {
	text := fmt.Sprintln(c.Began, c.Partition, c.After, q.Policy, q.Period, q.LimitName, q.OnlyExcess, q.Key)
	if !q.EndedSince.IsZero() { // a node of release 0.7 may continue the list, and computes the same
		text += fmt.Sprintln(q.EndedSince.UnixNano())
	}
	if c.CompleteSince != 0 {
		text += fmt.Sprintln(c.CompleteSince)
	}
	return uint32(xxhash.Sum64String(text))
}

func (c cursor) encode(q *policy.UsageQuery) string {
	c.Checksum = c.checksum(q)
	b, _ := binary.Append(nil, binary.BigEndian, c) // it has a fixed size
	if c.CompleteSince == 0 {
		b = b[:len(b)-completeSinceBytes]
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

// cursorOf returns the cursor of q, or that of a list which begins now.
func cursorOf(q *policy.UsageQuery, now int64) (c cursor, err error) {
	if q.Cursor == "" {
		return cursor{Began: now}, nil
	}
	b, err := base64.RawURLEncoding.DecodeString(q.Cursor)
	if err == nil {
		b = append(b, make([]byte, completeSinceBytes)...) // in case it was left out
		_, err = binary.Decode(b, binary.BigEndian, &c)
	}
	if err != nil || c.encode(q) != q.Cursor {
		return c, inputError("cursor", "is not from this list: give the previous page's next_cursor unchanged, with the same policy, period and filters, or leave it out to start again")
	}
	return c, nil
}
