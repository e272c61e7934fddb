package custody

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/ring"
)

// allegiance is the word of a member that it follows this node.
type allegiance struct {
	over  base.Peer // the session over which it was given
	asked time.Time // when it was asked for
	pledge
}

// request asks a member to follow this node, and returns its word if it does so in time.
func (g *guard) request(peer base.Peer, request *parcel, within time.Duration) (word allegiance, follows bool) {
	g.c.mu.Lock()
	word.granted = g.lien
	g.c.mu.Unlock()
	word.granted.attach(request)
	word.over, word.asked = peer, time.Now()
	answer, err := peer.Post(context.Background(), word.asked.Add(within), request.encode())
	if err != nil || len(answer) == 0 {
		return word, false
	}
	word.clear = answer[0] == answerTaken
	copy(word.encumbered[:], answer[1:])
	return word, word.clear || answer[0] == answerOwes
}

// note makes word that of the member, unless there is a later one, and reports whether it says
// anything new. The caller holds mu.
func (g *guard) note(words map[string]allegiance, id string, word *allegiance) bool {
	before := words[id]
	if word.asked.Before(before.asked) {
		return false
	}
	after := before
	after.over, after.asked, after.clear = word.over, word.asked, word.clear
	if word.granted.number == g.lien.number { // an earlier one may have been given up since
		after.granted = word.granted
	}
	after.encumber(&word.encumbered, g.c.clock.Now())
	words[id] = after
	return before.over != after.over || before.pledge != after.pledge
}

// woo asks a member whether it follows this node as the owner of its partitions.
func (g *guard) woo(epoch uint64, id string, peer base.Peer) {
	word, follows := g.request(peer, &parcel{kind: parcelWoo, epoch: epoch}, freshFor)
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	if g.wooing[peer]--; g.wooing[peer] == 0 {
		delete(g.wooing, peer)
	}
	if follows && peer.Fresh(freshFor) && g.c.view.Sessions[id] == peer && g.note(g.loyal, id, &word) {
		g.beatLocked(time.Now())
	}
}

// follows answers an owner that asks whether this node follows it.
func (g *guard) follows(owner string, request *parcel, now time.Time) []byte {
	s := g.side.Load()
	if s == nil || !s.has(owner) || g.vowed.on != nil && !g.vowed.on.has(owner) && now.Before(g.vowed.until) {
		return []byte{answerOtherEpoch}
	}
	return g.pledgeTo(owner, request)
}

// pledgeTo answers a member that this node is free to follow. It does once that one knows the
// newest generations.
func (g *guard) pledgeTo(member string, request *parcel) []byte {
	if g.withholds(member) {
		return []byte{answerOtherEpoch}
	}
	g.grant(member, request)
	encumbered := g.encumbered(member)
	for p, conserve := range g.Debts {
		if conserve {
			encumbered.add(p)
		}
	}
	encumbered = encumbered.and(g.allotted(member))
	return append([]byte{g.owes(member)}, encumbered.bytes()...)
}

// owes is answerOwes if this node has a partition that the member is to have, and otherwise
// answerTaken.
func (g *guard) owes(to string) byte {
	if g.detains == nil {
		g.detains = make(map[string]bool)
		for p := range ring.Partitions {
			if g.c.has(p) {
				g.detains[g.c.keeperOf(p)] = true
			}
		}
	}
	if g.detains[to] {
		return answerOwes
	}
	return answerTaken
}
