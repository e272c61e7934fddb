package node

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/internal/node/decide"
)

const (
	spellingsService = "spellings"
	spellingsTimeout = 2 * time.Second
)

// startSpellings must be called after the snapshot is loaded, and before the node joins.
func (n *Node) startSpellings() error {
	separate, isCurrent, err := n.data.SeparateSpellings()
	if err != nil {
		return err
	}
	n.spellings = decide.NewSpellings(decide.SpellingsOptions{
		Separate: separate, Save: n.data.SaveSeparateSpellings,
		Now: func() int64 { return n.clock.Now().Wall / int64(time.Millisecond) },
	})
	if !isCurrent {
		n.spellings.Renew()
	}
	n.calls.Handle(spellingsService, func(_ context.Context, _ string, note []byte) ([]byte, error) {
		n.spellings.Adopt(note)
		return nil, n.data.FlushSeparateSpellings()
	})
	return nil
}

// exchangeNotes implements membership.Options.Notes. The note of the spellings follows that of the key layout.
func (n *Node) exchangeNotes(others map[string]string) string {
	for _, note := range others {
		if len(note) > decide.LayoutNoteBytes {
			n.spellings.Adopt([]byte(note[decide.LayoutNoteBytes:]))
		}
	}
	return n.layout.Exchange(others) + string(n.spellings.Note())
}

// renewSpellings follows a restore, which may have brought counts of any spelling. It tells the members at once,
// so that the next check finds them. Those that do not answer learn it by gossip.
func (n *Node) renewSpellings(ctx context.Context) {
	n.spellings.Renew()
	n.calls.CallAll(context.WithoutCancel(ctx), spellingsService, n.spellings.Note(), spellingsTimeout)
}
