package replication

import (
	"context"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/clock"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
)

// replyingPeer gives the same reply to every message.
type replyingPeer struct {
	clustertest.Peer
	reply  []byte
	tooOld bool
}

func (p *replyingPeer) Post(context.Context, time.Time, []byte) ([]byte, error) { return p.reply, nil }

func (p *replyingPeer) NoteTooOld() { p.tooOld = true }

func TestOnlyAnAnswerOfAnOldReleaseMarksThePeerAsTooOld(t *testing.T) {
	t.Parallel()
	answerWith := func(bits uint64) []byte {
		a := answer{Capabilities: bits}
		return encode(nil, a.code)
	}
	withoutLast := func(fields int, reply []byte) []byte { return reply[:len(reply)-fields] }
	const bitsOf05 = 1<<0 | 1<<3 | 1<<4

	for name, c := range map[string]struct {
		reply            []byte
		answered, tooOld bool
	}{
		"this release":    {reply: answerWith(capabilities), answered: true},
		"a later release": {reply: answerWith(capabilities | 1<<6), answered: true},
		"release 0.6":     {reply: withoutLast(1, answerWith(bitsOf05|1<<5)), tooOld: true},
		"release 0.5":     {reply: withoutLast(3, answerWith(bitsOf05)), tooOld: true},
		"truncated":       {reply: withoutLast(1, answerWith(capabilities))},
		"empty":           {},
	} {
		t.Run(name, func(t *testing.T) {
			peer := &replyingPeer{reply: c.reply}
			_, answered := newLoneParent(t, nil).query(peer, new(header))
			if answered != c.answered || peer.tooOld != c.tooOld {
				t.Errorf("answered: %t, too old: %t; want %t and %t", answered, peer.tooOld, c.answered, c.tooOld)
			}
		})
	}
}

func TestOnlyAMessageOfAnOldReleaseIsTooOld(t *testing.T) {
	t.Parallel()
	question := header{Time: new(clock.Stamp)}
	for name, c := range map[string]struct {
		message string
		tooOld  bool
	}{
		"a greeting":          {message: string(new(header).withItems(nil))},
		"a client's question": {message: string(question.withItems(nil))},
		"a call of a service": {message: "\x00call1"},
		"a header of 0.6":     {message: "\x09\x00\x00\x00\x00\x00\x00\x00\x00\x00", tooOld: true},
		"a header of 0.5":     {message: "\x08\x00\x00\x00\x00\x00\x00\x00\x00", tooOld: true},
	} {
		if got := IsTooOld([]byte(c.message)); got != c.tooOld {
			t.Errorf("%s is too old: %t, want %t", name, got, c.tooOld)
		}
	}
}
