package driver

import (
	"context"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertest"
)

// replyingPeer gives the same reply to every message.
type replyingPeer struct {
	clustertest.Peer
	reply  []byte
	tooOld bool
}

func (p *replyingPeer) Post(context.Context, time.Time, []byte) ([]byte, error) { return p.reply, nil }

func (p *replyingPeer) NoteTooOld() { p.tooOld = true }

func TestOnlyAnAnswerOfRelease05MarksThePeerAsTooOld(t *testing.T) {
	t.Parallel()
	answerWith := func(bits uint64) []byte {
		a := answer{Capabilities: bits}
		return encode(nil, a.code)
	}
	withoutLastFields := func(reply []byte) []byte { return reply[:len(reply)-2] } // Cluster and Delivered
	const bitsOf05 = 1<<0 | 1<<3 | 1<<4

	for name, c := range map[string]struct {
		reply            []byte
		answered, tooOld bool
	}{
		"this release": {reply: answerWith(capabilities), answered: true},
		"release 0.6":  {reply: answerWith(bitsOf05 | 1<<5), answered: true},
		"release 0.5":  {reply: withoutLastFields(answerWith(bitsOf05)), tooOld: true},
		"truncated":    {reply: withoutLastFields(answerWith(capabilities))},
		"empty":        {},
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
