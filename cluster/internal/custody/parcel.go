package custody

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/internal/codec"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// A parcel is what nodes tell each other about the counters of partitions:
//
//	kind    1 byte
//	epoch   8 bytes, of the sender's placement
//	id      16 bytes, of a batch; otherwise the hash of the sender's side and the
//	        number of its lien, where they matter
//	count   uvarint
//	count times:
//	  partition  uvarint, doubled, and 1 more if it is marked: in a batch as in doubt,
//	             among copies as a whole one
//	  state      uvarint length, bytes; none but in a batch
//	durable count  uvarint
//	so many times:
//	  counter    25 bytes: subject, tag, algorithm
//	generation count  uvarint
//	so many times:
//	  partition, generation  uvarint each
//	set     uvarint length, bytes of a partitionSet
//
// Integers are big-endian. Nothing may follow. The answer is one byte. Who answers that it
// follows the sender adds the set of partitions of which it or others may have spent its part.
const (
	// parcelReport lists the receiver's partitions that the sender has. Its set is
	// those of which the sender wants the newest copies.
	parcelReport byte = 1 + iota
	// parcelBatch hands partitions over. Its durable counters are on the sender's
	// disk.
	parcelBatch
	// parcelKept says that the durable counters of a batch are on the sender's disk
	// now.
	parcelKept
	// parcelCopy brings the receiver copies of partitions that it is the standby of,
	// or what has changed in them.
	parcelCopy
	// parcelFollow asks the receiver to follow the sender, where it acts for members
	// that are lost to both. Its set is the sender's lien.
	parcelFollow
	// parcelKeeps lists the partitions of which the receiver is to keep the copies that
	// the sender has made, and no others of his.
	parcelKeeps
	// parcelReturn brings copies of partitions whose counters a restart has cost. They
	// count once it is clear that nobody else has something newer.
	parcelReturn
	// parcelWoo asks the receiver whether it follows the sender as an owner. Its set is
	// the sender's lien.
	parcelWoo
)

const (
	// answerTaken: the parcel counts.
	answerTaken byte = 1 + iota
	// answerOtherEpoch: the receiver goes by another placement; nothing counts.
	answerOtherEpoch
	// answerMalformed: nothing counts.
	answerMalformed
	// answerOwes: the parcel counts, and the receiver follows the sender. But it has
	// counters that the sender is to have.
	answerOwes
	// answerLacks: the parcel counts, but the receiver has not got all copies that it is to keep.
	answerLacks
)

// parcel is a decoded one.
type parcel struct {
	kind       byte
	epoch      uint64
	id         batchID
	partitions []int
	states     [][]byte // for each partition; they alias what was decoded
	marked     partitions
	durable    []limiter.CounterID
	// generations are those of the whole states in it or that it lists, by partition; in a
	// report the newest that the sender knows of.
	generations map[int]uint64
	set         partitionSet
}

// stamp says the generation of a partition.
func (p *parcel) stamp(partition int, generation uint64) {
	if p.generations == nil {
		p.generations = make(map[int]uint64)
	}
	p.generations[partition] = generation
}

// counterBytes is the length of a durable counter's name.
const counterBytes = 25

func (p *parcel) encode() []byte {
	size := 64 + 4*len(p.partitions) + counterBytes*len(p.durable) + 8*len(p.generations)
	for _, state := range p.states {
		size += len(state)
	}
	b := append(make([]byte, 0, size), p.kind)
	b = binary.BigEndian.AppendUint64(b, p.epoch)
	b = append(b, p.id[:]...)
	b = binary.AppendUvarint(b, uint64(len(p.partitions)))
	for i, partition := range p.partitions {
		number := uint64(partition) * 2
		if p.marked[partition] {
			number++
		}
		b = binary.AppendUvarint(b, number)
		var state []byte
		if len(p.states) > 0 {
			state = p.states[i]
		}
		b = binary.AppendUvarint(b, uint64(len(state)))
		b = append(b, state...)
	}
	b = binary.AppendUvarint(b, uint64(len(p.durable)))
	for _, id := range p.durable {
		b = binary.BigEndian.AppendUint64(b, id.Subject.Hi)
		b = binary.BigEndian.AppendUint64(b, id.Subject.Lo)
		b = binary.BigEndian.AppendUint64(b, id.Tag)
		b = append(b, byte(id.Algorithm))
	}
	b = binary.AppendUvarint(b, uint64(len(p.generations)))
	for partition, generation := range p.generations {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(partition)), generation)
	}
	set := p.set.bytes()
	return append(binary.AppendUvarint(b, uint64(len(set))), set...)
}

// decodeParcel reports whether b makes sense.
func decodeParcel(b []byte) (p parcel, ok bool) {
	d := codec.Reader{Rest: b}
	p.kind, p.epoch = d.Uint8(), d.BigUint64()
	copy(p.id[:], d.Take(uint64(len(p.id))))
	count := d.Uvarint()
	if p.kind < parcelReport || p.kind > parcelWoo || count > ring.Partitions {
		return p, false
	}
	p.partitions, p.states = slices.Grow(p.partitions, int(count)), slices.Grow(p.states, int(count))
	for range count {
		number := min(d.Uvarint(), 2*ring.Partitions)
		partition := int(number / 2)
		if d.Bad || partition == ring.Partitions {
			return p, false
		}
		p.marked[partition] = number%2 == 1
		p.partitions = append(p.partitions, partition)
		p.states = append(p.states, d.Bytes(len(d.Rest)))
	}
	if count = d.Uvarint(); count > uint64(len(d.Rest)/counterBytes) {
		return p, false
	}
	for range count {
		p.durable = append(p.durable, limiter.CounterID{
			Subject: limiter.Subject{Hi: d.BigUint64(), Lo: d.BigUint64()}, Tag: d.BigUint64(), Algorithm: limiter.Algorithm(d.Uint8()),
		})
	}
	p.generations = readGenerations(&d)
	copy(p.set[:], d.Bytes(len(p.set)))
	return p, !d.Bad && len(d.Rest) == 0
}

// readGenerations reads those of a parcel, nil for none.
func readGenerations(d *codec.Reader) map[int]uint64 {
	count := d.Uvarint()
	if d.Bad = d.Bad || count > ring.Partitions; d.Bad || count == 0 {
		return nil
	}
	generations := make(map[int]uint64, count)
	for range count {
		partition := d.Uvarint()
		if d.Bad = d.Bad || partition >= ring.Partitions; d.Bad {
			return nil
		}
		generations[int(partition)] = d.Uvarint()
	}
	return generations
}

// posted brings a peer a parcel by the deadline, and returns the answer, 0 for none.
func posted(peer base.Peer, deadline time.Time, parcel []byte) byte {
	answer, err := peer.Post(context.Background(), deadline, parcel)
	if err != nil || len(answer) != 1 {
		return 0
	}
	return answer[0]
}
