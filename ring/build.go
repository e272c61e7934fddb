package ring

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/buraksezer/consistent"
	"github.com/cespare/xxhash/v2"
)

// These constants are part of the protocol: different values give different owners.
const (
	// virtualNodes is the number of points that each member has on the hash circle. It does not depend
	// on the cluster's size, because changing it moves most partitions.
	virtualNodes = 64
	// loadFactor bounds a member's partitions to this multiple of the mean.
	loadFactor = 1.25
)

// Parameters identifies how partitions are assigned. Nodes with different Parameters
// must not share a cluster. Data directories store a hash of it, so it never changes.
func Parameters() uint64 { return 0xd085fdc82b63a38b }

// Build assigns the partitions to the members with the given IDs. Order and duplicates do not
// matter: the same set gives the same Ring on every node. An empty set gives a ring without owners.
// Build returns an error for an empty ID or more than [MaxMembers] members.
func Build(ids []string) (*Ring, error) {
	members := slices.Clone(ids)
	slices.Sort(members)
	members = slices.Compact(members)
	switch {
	case len(members) > MaxMembers:
		return nil, fmt.Errorf("a ring has room for %d members, got %d; run the others in the client role", MaxMembers, len(members))
	case len(members) > 0 && members[0] == "":
		return nil, errors.New("a member's id must not be empty")
	}
	r := &Ring{members: members, owned: make([]int, len(members))}
	switch {
	case len(members) == 1:
		// Every node starts with a ring of itself. That needs no hashing, because
		// each entry of r.owners is already 0, the index of the only member.
		r.owned[0] = Partitions
	case len(members) > 1:
		if err := r.assign(); err != nil {
			return nil, fmt.Errorf("assign partitions to %d members: %w", len(members), err)
		}
	}
	r.digest = r.hash()
	return r, nil
}

// member is a consistent.Member.
type member string

func (m member) String() string { return string(m) }

// hasher is the consistent.Hasher.
type hasher struct{}

func (hasher) Sum64(b []byte) uint64 { return xxhash.Sum64(b) }

// assign fills owners and owned. It creates a new consistent.Consistent each time, because a reused
// one depends on earlier additions and removals. The library reports errors by panicking.
func (r *Ring) assign() (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("consistent: %v", p)
		}
	}()
	index := make(map[string]uint16, len(r.members))
	members := make([]consistent.Member, len(r.members))
	for i, id := range r.members {
		index[id] = uint16(i)
		members[i] = member(id)
	}
	c := consistent.New(members, consistent.Config{
		Hasher:            hasher{},
		PartitionCount:    Partitions,
		ReplicationFactor: virtualNodes,
		Load:              loadFactor,
	})
	for p := range r.owners {
		owner := index[c.GetPartitionOwner(p).String()]
		r.owners[p] = owner
		r.owned[owner]++
	}
	return nil
}

func (r *Ring) hash() uint64 {
	d := xxhash.New()
	var b []byte
	for _, id := range r.members {
		b = binary.AppendUvarint(b[:0], uint64(len(id)))
		b = append(b, id...)
		_, _ = d.Write(b)
	}
	b = b[:0]
	for _, owner := range r.owners {
		b = binary.LittleEndian.AppendUint16(b, owner)
	}
	_, _ = d.Write(b)
	return d.Sum64()
}
