package replication

import (
	"reflect"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/ring"
)

// This file has the formats of the machine's types. Those that a stored state
// contains are also a data format: see storedState.

func codeMessage(c *coder, m *ownership.Message) {
	codeProcess(c, &m.To)
	upTo(c, &m.Scope, ownership.Provisional)
	codeVersion(c, &m.Version)
	optional(c, &m.Config, codeConfig)
	kind := slices.IndexFunc(bodies, func(f bodyFormat) bool { return f.of == reflect.TypeOf(m.Body) })
	upTo(c, &kind, len(bodies)-1)
	if !c.in.Bad {
		c.record(func(c *coder) { bodies[kind].code(c, &m.Body) })
	}
}

// bodyFormat is the format of one type of ownership message.
type bodyFormat struct {
	of   reflect.Type
	code func(*coder, *ownership.Body)
}

func format[T ownership.Body](code func(*coder, *T)) bodyFormat {
	return bodyFormat{of: reflect.TypeFor[T](), code: func(c *coder, body *ownership.Body) {
		b, _ := (*body).(T)
		code(c, &b)
		if c.reading {
			*body = b
		}
	}}
}

// bodies lists the ownership messages. Their indexes are sent between nodes, so add new ones at the end.
var bodies = []bodyFormat{
	format(codeHeartbeat),
	format(func(c *coder, b *ownership.Prepare) { codeBallot(c, &b.Ballot) }),
	format(func(c *coder, b *ownership.Promise) { codeVote(c, &b.Vote) }),
	format(func(c *coder, b *ownership.Refusal) { number(c, &b.Round) }),
	format(func(c *coder, b *ownership.Accept) {
		codeBallot(c, &b.Ballot)
		optional(c, &b.Value, codeConfig)
		c.require(b.Value != nil)
	}),
	format(func(c *coder, b *ownership.Accepted) { codeBallot(c, &b.Ballot) }),
	format(codeReport),
	format(func(c *coder, b *ownership.Snapshot) {
		codePartition(c, &b.Partition)
		number(c, &b.Term)
		upTo(c, &b.Gap, ownership.AllLost)
		number(c, &b.GapEpoch)
		codeCoverage(c, &b.Coverage)
		upTo(c, &b.GapAge, ownership.Never)
	}),
	format(func(c *coder, b *ownership.Transfer) {
		codePartition(c, &b.Partition)
		list(c, &b.Replicas, number)
	}),
	format(func(c *coder, b *ownership.Drop) { codePartition(c, &b.Partition) }),
	format(func(c *coder, b *ownership.Ack) { codePartition(c, &b.Partition) }),
	format(func(c *coder, b *ownership.Fetch) {
		codePartition(c, &b.Partition)
		number(c, &b.IntactSince)
	}),
	format(func(c *coder, b *ownership.Merge) {
		codePartition(c, &b.Partition)
		codeCoverage(c, &b.Coverage)
		c.flag(&b.OnlyChanges)
		number(c, &b.OwnedIn)
	}),
	format(func(c *coder, b *ownership.Discard) { codePartition(c, &b.Partition) }),
}

func codePartition(c *coder, p *int) { upTo(c, p, ring.Partitions-1) }

func codeCoverage(c *coder, coverage *ownership.Coverage) {
	for gap := range coverage {
		number(c, &coverage[gap])
	}
}

func codeProcess(c *coder, p *ownership.Process) {
	number(c, &p.ID)
	number(c, &p.Instance)
}

func codeChain(c *coder, chain *ownership.Chain) {
	number(c, &chain.Rank)
	number(c, &chain.Founded)
	codeProcess(c, &chain.Founder)
}

func codeVersion(c *coder, v *ownership.Version) {
	codeChain(c, &v.Chain)
	number(c, &v.Epoch)
}

func codeConfig(c *coder, config *ownership.Config) {
	c.record(func(c *coder) {
		codeVersion(c, &config.Version)
		list(c, &config.Members, codeMember)
		number(c, &config.Lease)
		number(c, &config.Holdoff)
	})
	c.require(!c.reading || config.Valid())
}

func codeIdentity(c *coder, i *ownership.Identity) {
	codeProcess(c, &i.Process)
	c.text(&i.Name)
	c.require(i.ID != 0 && cluster.ValidID(i.Name))
	c.text(&i.Zone)
	c.text(&i.Address)
}

func codeMember(c *coder, m *ownership.Member) {
	c.record(func(c *coder) {
		codeIdentity(c, &m.Identity)
		upTo(c, &m.Status, ownership.Left)
		number(c, &m.Since)
		upTo(c, &m.Escrow, ownership.Whole)
		number(c, &m.Removed)
		c.flag(&m.Replaced)
		// Other members keep the stored format of release 0.7.
		if m.Guest || (c.reading && c.more()) {
			c.flag(&m.Guest)
			c.flag(&m.Mirror)
		}
	})
}

func codeHeartbeat(c *coder, b *ownership.Heartbeat) {
	number(c, &b.Sent)
	number(c, &b.Echo)
	number(c, &b.Held)
	c.flag(&b.Grant)
	optional(c, &b.Health, func(c *coder, h *ownership.Health) {
		c.text(&h.Name)
		c.require(cluster.ValidID(h.Name))
		c.text(&h.Zone)
		c.text(&h.Address)
		list(c, &h.Silent, number)
		list(c, &h.Candidates, number)
		list(c, &h.Successors, codeIdentity)
		number(c, &h.Flags)
		upTo(c, &h.Escrow, ownership.Whole)
		number(c, &h.Lease)
	})
	h := b.Health
	c.require(h != nil)
	if h == nil {
		return
	}

	number(c, &b.Watch)
	c.retired()
	list(c, &h.Suspects, number)
	list(c, &h.Fenced, number)
	list(c, &h.Slow, number)
	c.flag(&b.GraceOver)
	upTo(c, &h.Disk, ownership.DiskBroken)
	number(c, &h.GapEpoch)
	c.flag(&b.Unsaved)
	number(c, &h.Delay)
	c.flag(&h.StoppedLast)
	upTo(c, &h.Storage, ownership.Yields)
	if c.more() {
		number(c, &h.Guests)
	}
}

func codeBallot(c *coder, b *ownership.Ballot) {
	number(c, &b.Round)
	codeProcess(c, &b.Proposer)
}

func codeVote(c *coder, v *ownership.Vote) {
	codeBallot(c, &v.Promised)
	codeBallot(c, &v.Accepted)
	optional(c, &v.Value, codeConfig)
}

// codeCopies writes a span only where it differs from the previous copy's.
func codeCopies(c *coder, copies *[]ownership.Copy) {
	var span ownership.Span
	list(c, copies, func(c *coder, cp *ownership.Copy) {
		codePartition(c, &cp.Partition)
		upTo(c, &cp.Role, ownership.Owner)
		differs := cp.Span != span
		c.flag(&differs)
		if differs {
			codeSpan(c, &cp.Span)
			span = cp.Span
		} else if c.reading {
			cp.Span = span
		}
		number(c, &cp.Term)
		upTo(c, &cp.Gap, ownership.AllLost)
		number(c, &cp.GapEpoch)
	})
}

func codeReport(c *coder, r *ownership.Report) {
	list(c, &r.Copies, codeReportedCopy)
	list(c, &r.Strays, codeStray)
	c.retired()
	for i := range r.Copies {
		number(c, &r.Copies[i].Records)
	}
}

func codeReportedCopy(c *coder, cp *ownership.ReportedCopy) {
	codePartition(c, &cp.Partition)
	upTo(c, &cp.Role, ownership.Owner)
	c.retired()
	number(c, &cp.Term)
	upTo(c, &cp.Gap, ownership.AllLost)
	number(c, &cp.GapEpoch)
}

func codeSpan(c *coder, s *ownership.Span) {
	codeChain(c, &s.Chain)
	number(c, &s.Since)
}

func codeStray(c *coder, s *ownership.Stray) {
	codePartition(c, &s.Partition)
	number(c, &s.Term)
	c.flag(&s.Foreign)
}
