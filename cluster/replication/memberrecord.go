package replication

import (
	"strconv"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/ring"
)

// The member record is stored in parts, so that a change rewrites little. The main part has the
// member and its vote. Each other part is a page with the headers of a few partitions.
const (
	mainPart          = ""
	partitionsPerPage = 16
	headerPages       = (ring.Partitions + partitionsPerPage - 1) / partitionsPerPage
)

// pagePart returns the name under which a page is stored.
func pagePart(page int) string { return "-" + strconv.Itoa(page) }

// The main part begins with its format. Fields may be appended without changing it.
const (
	unpagedFormat uint8 = 1 // has all headers in the main part
	stateFormat   uint8 = 2
)

// storedState is what a data directory remembers: which member it belongs to, that
// member's vote, and the headers of its partitions.
type storedState struct {
	ownership.Process
	ownership.Disk
	Strays []ownership.Stray
}

// code describes the main part.
func (s *storedState) code(c *coder) {
	format := stateFormat
	number(c, &format)
	c.require(format == stateFormat || format == unpagedFormat)
	codeProcess(c, &s.Process)
	optional(c, &s.State.Config, codeConfig)
	codeVote(c, &s.State.Vote)
	list(c, &s.State.Abandoned, codeVersion)
	c.flag(&s.State.Departed)
	codeCopies(c, &s.Copies)
	list(c, &s.Strays, codeStray)
}

// memberFlags follow the fields of storedState in the main part, since data format 8. Release 0.7
// drops them, so they cannot go stale in a rollback. They then read as false.
type memberFlags struct {
	// newcomer is set while the node is one; see newcomer.go.
	newcomer bool
	// nothingDurable is set if the node was sure that no member had durable limits or counts.
	nothingDurable bool
}

func (f *memberFlags) code(c *coder) {
	c.flag(&f.newcomer)
	c.flag(&f.nothingDurable)
}

// decodeMemberFlags returns the flags in the stored parts, or the zero value if there are none.
func decodeMemberFlags(parts map[string][]byte) (f memberFlags) {
	rest, ok := decodePrefix(parts[mainPart], new(storedState).code)
	if !ok || !decode(rest, f.code) {
		return memberFlags{}
	}
	return f
}

// headerPage has the headers of up to partitionsPerPage consecutive partitions.
type headerPage struct {
	copies []ownership.Copy
	strays []ownership.Stray
}

func (p *headerPage) code(c *coder) {
	codeCopies(c, &p.copies)
	list(c, &p.strays, func(c *coder, s *ownership.Stray) {
		codeStray(c, s)
		codeVersion(c, &s.Origin)
	})
}

// encodePage returns a page of the current headers, or nil if it is empty.
func (t *tables) encodePage(page int) []byte {
	headers := headerPage{copies: make([]ownership.Copy, 0, partitionsPerPage)}
	first := page * partitionsPerPage
	for p := first; p < min(first+partitionsPerPage, len(t.partitions)); p++ {
		h := &t.partitions[p]
		if h.copy.Role != ownership.None {
			headers.copies = append(headers.copies, h.copy)
		}
		if h.stray != nil {
			headers.strays = append(headers.strays, *h.stray)
		}
	}

	if len(headers.copies)+len(headers.strays) == 0 {
		return nil
	}
	return encode(nil, headers.code)
}

// decodeMemberRecord decodes the stored parts. Without a record it returns an empty state and true.
// For a malformed record it returns an empty state and false.
func decodeMemberRecord(parts map[string][]byte) (*storedState, bool) {
	s := new(storedState)
	first := parts[mainPart]
	if first == nil {
		return s, true
	}
	if !decode(first, s.code) {
		return new(storedState), false
	}

	if first[0] == unpagedFormat {
		return s, true
	}
	for page := range headerPages {
		var headers headerPage
		part := parts[pagePart(page)]
		if part != nil && !decode(part, headers.code) {
			return new(storedState), false
		}
		s.Copies = append(s.Copies, headers.copies...)
		s.Strays = append(s.Strays, headers.strays...)
	}
	return s, true
}

// KnowsMembers reports whether the parts of a member record are well formed, and list the members of a cluster.
func KnowsMembers(parts map[string][]byte) bool {
	s, _ := decodeMemberRecord(parts) // a malformed record has no configuration
	return s.State.Config != nil
}

// PeersMayHaveCounts reports whether the parts of a member record are those of a node that has stopped without
// leaving its cluster, whose other members may have durable counts.
func PeersMayHaveCounts(parts map[string][]byte) bool {
	s, _ := decodeMemberRecord(parts) // a malformed record has no configuration
	return !decodeMemberFlags(parts).nothingDurable && s.State.SharesPartitions(s.ID)
}
