package custody

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
)

// Members that have lost the same others are on one side. They follow those who act for
// the lost ones there, and nobody who does so on another side.
const (
	// vowLife is how long a member follows those who act on one side before it can
	// follow others. They count it for vowFresh since they asked it, which is good for
	// actsFor.
	vowLife  = 150 * time.Millisecond
	vowFresh = 75 * time.Millisecond
	actsFor  = 50 * time.Millisecond
)

// vow is whom a member follows for the sake of lost ones.
type vow struct {
	on    *side
	until time.Time
}

// campaign asks the members of this side to follow it, where it is to act for those
// that are lost.
func (g *guard) campaign(s *side, now time.Time) {
	if s.self < 0 || !g.vow(s, now) {
		return
	}
	for _, id := range s.members {
		if peer := g.c.view.Sessions[id]; peer != nil {
			g.c.running.Go(func() { g.ask(s, id, peer) })
		}
	}
	g.tally(s, now)
}

// tally counts the vows, and reports whether they have given this node a mandate that it had not.
func (g *guard) tally(s *side, now time.Time) bool {
	followers := g.alone(s)
	for id, word := range g.vows {
		if now.Sub(word.asked) < vowFresh {
			followers.add(s, id, &word.pledge)
		}
	}
	g.acts.followers.Store(followers)
	return s.prevails(followers, now) && g.extend(&g.acts, g.c.clock.Now().Mono, actsFor)
}

// ask asks one member to follow this node. It does not wait for the answers before
// it: on a slow network a vow would be over before the next.
func (g *guard) ask(s *side, id string, peer base.Peer) {
	request := parcel{kind: parcelFollow, epoch: s.epoch}
	binary.BigEndian.PutUint64(request.id[:], s.hash)
	word, follows := g.request(peer, &request, vowFresh)
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	if follows && g.side.Load() == s && g.note(g.vows, id, &word) && g.tally(s, time.Now()) {
		g.takeOver(s)
	}
}

// vow has this node follow those who act on its side, unless it has followed those of
// another too lately. It reports whether it does.
func (g *guard) vow(s *side, now time.Time) bool {
	if !g.vowed.on.same(s) && now.Before(g.vowed.until) {
		return false
	}
	g.vowed = vow{s, now.Add(vowLife)}
	return true
}

// vowTo answers a member that asks to be followed.
func (g *guard) vowTo(who string, p *parcel, now time.Time) []byte {
	s := g.side.Load()
	if s == nil || s.hash != binary.BigEndian.Uint64(p.id[:]) || !g.vow(s, now) {
		return []byte{answerOtherEpoch}
	}
	return g.pledgeTo(who, p)
}
