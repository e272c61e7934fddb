package ledgersim

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// observations are what the simulator has seen of a node's driver.
type observations struct {
	// authority is the one at the end of the latest event.
	authority *ownership.Authority
	vote      ownership.Vote
	// copies has the header of each copy that this process has got or relabeled.
	copies [partitions]ownership.Copy
	// dismissed is set for a partition while an owner's Drop may be on its way.
	dismissed [partitions]bool
	// released has the time at which this node, as a partition's owner, last stopped waiting for each replica.
	released [partitions]map[ownership.ID]time.Duration
}

// observe sees what the ownership machine asks of the driver.
func (n *node) observe(out ownership.Output) {
	for _, op := range out.Ops {
		if op.Scope == ownership.Primary {
			n.observeOp(op)
		}
	}
	for _, m := range out.Messages {
		switch body := m.Body.(type) {
		case ownership.Drop:
			if to := n.w.process(m.To.ID); to != nil && m.Scope == ownership.Primary {
				to.dismissed[body.Partition] = true
			}
		case ownership.Transfer:
			n.w.count("handoff")
			n.checkReceiver(&m, body.Partition)
		}
	}
	if out.Save != nil {
		n.vote = out.Save.Vote
		if out.Save.Departed {
			n.w.tracef("%s saves that it has left", n.Name)
		}
	}
}

func (n *node) observeOp(op ownership.Op) {
	if n.w.tracer != nil {
		kind := [...]string{"open", "install", "merge", "label", "drop", "demote", "discard", "import"}[op.Kind]
		n.w.tracef("%s p%d %s: role %d, term %d, gap %d", n.Name, op.Partition, kind, op.Copy.Role, op.Copy.Term, op.Copy.Gap)
	}
	n.copies[op.Partition] = op.Copy
	switch op.Kind {
	case ownership.OpInstall, ownership.OpOpen, ownership.OpLabel:
		n.dismissed[op.Partition] = false
	case ownership.OpMerge:
		n.w.count("merge")
		if op.Copy.Gap == ownership.AllLost {
			n.w.count("merge into a gap")
		}
	default:
	}
}

// noteAuthority takes over the driver's latest authority.
func (n *node) noteAuthority() {
	next := n.inspector.Authority()
	if next == n.authority {
		return
	}
	for p := range partitions {
		_, before, _ := n.authority.Header(ownership.Primary, p, ownership.Durable)
		_, after, _ := next.Header(ownership.Primary, p, ownership.Durable)
		for _, id := range before {
			if !slices.Contains(after, id) {
				n.noteReleased(p, id)
			}
		}
	}
	n.authority = next
	n.w.noteConfig(n.config())
}

func (n *node) noteReleased(p int, replica ownership.ID) {
	if n.released[p] == nil {
		n.released[p] = make(map[ownership.ID]time.Duration)
	}
	n.released[p][replica] = n.w.now
}

// noteConfig keeps the latest configuration.
func (w *world) noteConfig(c *ownership.Config) {
	if c.Epoch == 0 || w.configs[c.Version] {
		return
	}
	w.configs[c.Version] = true
	w.latest = c
	if slices.ContainsFunc(c.Members, func(m ownership.Member) bool { return m.Status == ownership.Down }) {
		w.hadFailover = true
	}
	if w.tracer != nil {
		var members []string
		for _, m := range c.Members {
			members = append(members, fmt.Sprint(m.Name, "#", m.ID, ":", [...]string{"active", "leaving", "down", "left"}[m.Status]))
		}
		w.tracef("EPOCH %d of rank %d: %v", c.Epoch, c.Chain.Rank, members)
	}
}

// logEvents names the events that only the driver's log shows.
var logEvents = map[string]string{
	"a replica has missed a change; asking for a full copy":                                                        "repair",
	"the data directory cannot be written; this node gives up its keys if a majority of the members can take them": "broken disk",
}

// logFailures are the messages that no fault of the simulator can excuse.
var logFailures = []string{"ignoring a malformed message of a peer", "cannot read the counters that a peer has sent",
	"cannot read the stored cluster state; joining as a new member with the stored counters"}

func (n *node) logger() *slog.Logger { return slog.New(logHandler{slog.DiscardHandler, n}) }

// logHandler traces, counts and judges the messages of a driver, without their attributes.
type logHandler struct {
	slog.Handler
	n *node
}

func (logHandler) Enabled(context.Context, slog.Level) bool { return true }

func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	w := h.n.w
	w.tracef("%s logs: %s", h.n.Name, r.Message)
	if event, isEvent := logEvents[r.Message]; isEvent {
		w.count(event)
	}
	if slices.Contains(logFailures, r.Message) {
		w.failf("%s logs: %s", h.n.Name, r.Message)
	}
	return nil
}
