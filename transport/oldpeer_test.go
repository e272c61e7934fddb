package transport

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// oldProtocol makes the server at the other end of a connection look as if it
// spoke no later protocol than the given one.
type oldProtocol struct {
	net.Conn
	latest uint8
	read   int
}

// oldPeer returns the options of a client whose peer supports no later protocol version.
func oldPeer(latest uint8) ClientOptions {
	return ClientOptions{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return &oldProtocol{Conn: conn, latest: latest}, err
	}}
}

// maxAt is where a hello frame has the highest version: behind the header,
// the magic and the lowest.
const maxAt = headerBytes + 4 + 1

func (c *oldProtocol) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if at := maxAt - c.read; at >= 0 && at < n {
		p[at] = c.latest
	}
	c.read += n
	return n, err
}

// Whichever end dials, a peer below minProtocol is refused with advice for the operator.
func TestTooOldPeerIsRefused(t *testing.T) {
	const advice = "stop every such node and then upgrade it"
	inBubble(t, func(t *testing.T) {
		for protocol := uint8(1); protocol < minProtocol; protocol++ {
			old := newHello(node("old"), "")
			old.min = 1
			old.max = protocol

			m := newMemory()
			startServer(t, ServerOptions{Listener: m})
			oldClient := newScript(t, testkit.Value(m.dial(t.Context(), "", "")))
			oldClient.send(encodeHello(old))
			refused := testkit.Value(decodeRefusal(oldClient.expect(frameRefuse)))
			if refused.reason != reasonVersion || !strings.Contains(refused.detail, advice) {
				t.Errorf("a client of protocol %d was told: %v", protocol, refused)
			}

			m = newMemory()
			c := startClient(t, ClientOptions{DialContext: m.dial})
			oldServer := newScript(t, testkit.Value(m.Accept()))
			oldServer.expect(frameHello)
			oldServer.send(encodeHello(old))
			synctest.Wait()
			err := c.LastError()
			if c.Reachable() || !incompatible(c) || !strings.Contains(err.Error(), advice) {
				t.Errorf("a server of protocol %d: reachable %v, %v", protocol, c.Reachable(), err)
			}
		}
	})
}

// An old server refuses this node first, in words that do not say how to upgrade.
func TestRefusalByAnOldPeerGetsAdvice(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for why, want := range map[reason]bool{reasonVersion: true, reasonCluster: false} {
			m := newMemory()
			c := startClient(t, ClientOptions{DialContext: m.dial})
			oldServer := newScript(t, testkit.Value(m.Accept()))
			oldServer.expect(frameHello)
			oldServer.send(encodeRefusal(&refusal{reason: why, detail: "no"}))
			synctest.Wait()
			advises := strings.Contains(c.LastError().Error(), upgradeAdvice)
			if advises != want || incompatible(c) != want {
				t.Errorf("reason %d: incompatible %v, %v", why, incompatible(c), c.LastError())
			}
		}
	})
}

// A peer that speaks minProtocol may be of release 0.6. Only its messages show that.
func TestPeerIsRefusedOnceAMessageShowsThatItIsTooOld(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var out testkit.Log
		box := new(postbox)
		m := newMemory()
		isTooOld := func(message []byte) bool { return string(message) == "old" }
		startServer(t, ServerOptions{Listener: m, Parcels: box, IsTooOld: isTooOld, Logger: out.Logger()})
		greet := func(self Identity) *script {
			h := newHello(self, "")
			h.max = minProtocol
			peer := newScript(t, testkit.Value(m.dial(t.Context(), "", "")))
			peer.send(encodeHello(h))
			return peer
		}
		message := func(text string) []byte { return (&part{status: 1e6, bytes: []byte(text)}).append(nil, frameMessage) }

		old := node("client")
		peer := greet(old)
		peer.expect(frameHello)
		peer.send(message("old"))
		if k, _, _, err := peer.in.next(); err == nil || box.n() != 0 {
			t.Errorf("the old peer got a frame of kind %d, and %d of its messages were delivered", k, box.n())
		}
		synctest.Wait()
		mustLog(t, &out, "runs release 0.6 or earlier")

		refused := testkit.Value(decodeRefusal(greet(old).expect(frameRefuse)))
		if !refused.Incompatible() || !strings.Contains(refused.detail, upgradeAdvice) {
			t.Errorf("when it dialed again, it was told: %v", refused)
		}

		upgraded := old
		upgraded.Incarnation++
		peer = greet(upgraded)
		peer.expect(frameHello)
		peer.send(message("current"))
		peer.expect(frameAnswer)
	})
}

// The oldest supported peer takes every kind of call.
func TestOldestPeerTakesEveryCall(t *testing.T) {
	t.Parallel()
	unit := call(1, 2)
	quota := call(1, 2)
	durable := call(1, 2)
	unit.Op = limiter.Peek
	unit.Charges[0].Limit = sampleLeases()[0].Charges[0].Limit
	quota.Charges[0].Limit.Algorithm = limiter.Quota
	durable.Charges[0].Limit.Algorithm = limiter.FixedWindow
	durable.Charges[0].Limit.Durable = true
	supported := slices.Concat(sampleHolds(), sampleLeases(), sampleReceipts(), []*limiter.Call{unit, quota, durable, call(1, 2)})

	spent := &spendings{}
	_, c := pair(t, ServerOptions{Handler: spent}, oldPeer(minProtocol))
	for _, call := range supported {
		if r, err := ask(c, time.Minute, call); err != nil || !r.Allowed {
			t.Errorf("op %d: %+v, %v", call.Op, r, err)
		}
	}
	if spent.total() == 0 {
		t.Error("nothing arrived")
	}

	refund := call(1, 2)
	refund.Op = limiter.Refund
	if _, err := ask(c, time.Minute, refund); err != nil {
		t.Errorf("a refund: %v", err)
	}
}

// keeper is a Handler that records the options of the last call.
type keeper struct {
	spendings
	patient, conserve bool
	charge            limiter.Charge
}

func (k *keeper) Handle(call *limiter.Call, results []limiter.Result) Verdict {
	k.patient = call.Patient
	k.conserve = call.Conserve
	k.charge = call.Charges[0]
	return k.spendings.Handle(call, results)
}

func TestCooldownsInEveryProtocol(t *testing.T) {
	t.Parallel()
	for latest := uint8(minProtocol); latest <= maxProtocol; latest++ {
		asked := new(keeper)
		_, c := pair(t, ServerOptions{Handler: asked}, oldPeer(latest))
		asks := call(1, 2)
		asks.Patient = true
		asks.Charges[0].Cooldown = time.Minute
		asks.Charges[0].Extend = true
		if r, err := ask(c, time.Minute, asks); err != nil || !r.Allowed || asked.total() != 2 {
			t.Errorf("protocol %d: %+v, %v, %d spent", latest, r, err, asked.total())
		}
		if got := asked.charge; got.Cooldown != time.Minute || !got.Extend || !asked.patient {
			t.Errorf("protocol %d: patient %v, %+v", latest, asked.patient, got)
		}
	}
}

func TestConserveInEveryProtocol(t *testing.T) {
	t.Parallel()
	for latest := uint8(minProtocol); latest <= maxProtocol; latest++ {
		asked := new(keeper)
		_, c := pair(t, ServerOptions{Handler: asked}, oldPeer(latest))
		for _, conserve := range []bool{true, false} {
			asks := call(1, 2)
			asks.Conserve = conserve
			if r, err := ask(c, time.Minute, asks); err != nil || !r.Allowed {
				t.Errorf("protocol %d: %+v, %v", latest, r, err)
			}
			if asked.conserve != conserve {
				t.Errorf("protocol %d: conserve %v became %v", latest, conserve, asked.conserve)
			}
		}
	}
}

func TestContendedOnTheWire(t *testing.T) {
	t.Parallel()
	var r limiter.Result
	b := appendResult(nil, &limiter.Result{Contended: true, Limit: 7})
	decodeResult(&codec.Reader{Rest: b}, &r)
	if r.Allowed || !r.Contended || b[0] == 1 {
		t.Errorf("%x became %+v", b, r)
	}
}

func TestMessagesInEveryProtocol(t *testing.T) {
	t.Parallel()
	for latest := uint8(minProtocol); latest <= maxProtocol; latest++ {
		box := new(postbox)
		_, c := pair(t, ServerOptions{Parcels: box}, oldPeer(latest))
		_, err := c.Post(t.Context(), time.Now().Add(time.Minute), []byte("p"))
		if err != nil || box.n() != 1 {
			t.Errorf("protocol %d: %v, %d arrived", latest, err, box.n())
		}
	}
}

func TestHolderInEveryProtocol(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for protocol := uint8(minProtocol); protocol <= maxProtocol; protocol++ {
			m := newMemory()
			startServer(t, ServerOptions{Listener: m, Handler: elsewhere{}})
			conn, err := m.dial(t.Context(), "", "")
			if err != nil {
				t.Fatal(err)
			}
			peer := newScript(t, conn)
			hi := newHello(node("client"), "")
			hi.max = protocol
			peer.send(encodeHello(hi))
			peer.expect(frameHello)
			for cost := range int64(2) {
				peer.send(batch(time.Second, encoded(t, call(2, cost))))
				if got := peer.codes(); got[0] != CodeElsewhere {
					t.Errorf("protocol %d: told %v", protocol, got[0])
				}
			}
		}
	})
}

func incompatible(c *Client) bool {
	r, refused := errors.AsType[*refusal](c.LastError())
	return refused && r.Incompatible()
}
