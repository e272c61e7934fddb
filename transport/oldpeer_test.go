package transport

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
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

// An older peer is sent only the calls that its version supports.
func TestOldPeerIsSentOnlySupportedCalls(t *testing.T) {
	t.Parallel()
	unit, quota, durable := call(1, 2), call(1, 2), call(1, 2) // at limits that an old peer does not know
	unit.Op = limiter.Peek
	unit.Charges[0].Limit = sampleLeases()[0].Charges[0].Limit
	quota.Charges[0].Limit.Algorithm = limiter.Quota
	durable.Charges[0].Limit.Algorithm = limiter.FixedWindow
	durable.Charges[0].Limit.Durable = true
	ofV3 := slices.Concat(sampleLeases(), sampleReceipts(), []*limiter.Call{unit, quota, durable})
	for _, row := range []struct {
		latest         uint8
		known, unknown []*limiter.Call
	}{
		{minProtocol, nil, append(sampleHolds(), ofV3...)},
		{protocolV2, sampleHolds(), ofV3},
		{protocolV3, append(sampleHolds(), ofV3...), nil},
	} {
		spent := &spendings{}
		_, c := pair(t, ServerOptions{Handler: spent}, oldPeer(row.latest))
		for _, call := range row.unknown {
			if _, err := ask(c, time.Minute, call); !errors.Is(err, ErrOldPeer) {
				t.Errorf("version %d, op %d: %v", row.latest, call.Op, err)
			}
		}
		for _, call := range append(row.known, call(1, 2)) {
			if r, err := ask(c, time.Minute, call); err != nil || !r.Allowed {
				t.Errorf("version %d, op %d: %+v, %v", row.latest, call.Op, r, err)
			}
		}
		if spent.total() == 0 {
			t.Errorf("version %d: nothing arrived", row.latest)
		}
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

// An older peer gets the call without its cooldown.
func TestOldPeerIsSentNoCooldowns(t *testing.T) {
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
		knows := latest >= protocolV3
		if got := asked.charge; (got.Cooldown == time.Minute) != knows || got.Extend != knows || asked.patient != knows {
			t.Errorf("protocol %d: patient %v, %+v", latest, asked.patient, got)
		}
	}
}

// An older peer gets the call without Conserve.
func TestOldPeerIsSentNoConserveFlag(t *testing.T) {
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
			if want := conserve && latest >= protocolV4; asked.conserve != want {
				t.Errorf("protocol %d: conserve %v became %v", latest, conserve, asked.conserve)
			}
		}
	}
}

// An older client reads a contended denial as a plain denial.
func TestContendedOnTheWire(t *testing.T) {
	t.Parallel()
	var r limiter.Result
	b := appendResult(nil, &limiter.Result{Contended: true, Limit: 7})
	decodeResult(&codec.Reader{Rest: b}, &r)
	if r.Allowed || !r.Contended || b[0] == 1 {
		t.Errorf("%x became %+v", b, r)
	}
}

// Parcels are not for peers of an older version.
func TestOldPeerIsSentNoParcels(t *testing.T) {
	t.Parallel()
	for latest := uint8(minProtocol); latest <= maxProtocol; latest++ {
		box := new(postbox)
		_, c := pair(t, ServerOptions{Parcels: box}, oldPeer(latest))
		_, err := c.Post(t.Context(), time.Now().Add(time.Minute), []byte("p"))
		if old := latest < protocolV4; errors.Is(err, ErrOldPeer) != old || NotReceived(err) != old || box.n() == 0 != old {
			t.Errorf("protocol %d: %v, %d arrived", latest, err, box.n())
		}
	}
}

// An older client is told that the owner is another node, not which.
func TestOldClientIsSentNoHolder(t *testing.T) {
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
			want := CodeNotOwner
			if protocol >= protocolV4 {
				want = CodeElsewhere
			}
			for cost := range int64(2) {
				peer.send(batch(time.Second, encoded(t, call(2, cost))))
				if got := peer.codes(); got[0] != want {
					t.Errorf("protocol %d: told %v", protocol, got[0])
				}
			}
		}
	})
}
