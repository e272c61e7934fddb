package transport

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// longMessage takes the session's whole window.
const longMessage = messageWindow

// postbox is a ParcelHandler that records and echoes messages.
type postbox struct {
	slow time.Duration // the time to handle a message

	mu  sync.Mutex
	got [][]byte
}

func (p *postbox) Receive(from string, message []byte) []byte {
	time.Sleep(p.slow)
	p.mu.Lock()
	defer p.mu.Unlock()
	if from != "client" {
		return []byte("from whom?")
	}
	p.got = append(p.got, bytes.Clone(message))
	return p.got[len(p.got)-1]
}

func (p *postbox) n() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.got)
}

// posted is the outcome of a Post.
type posted struct {
	answer []byte
	err    error
}

// posting starts to post a message and returns where its outcome will be.
func posting(c *Client, within time.Duration, message []byte) chan posted {
	outcome := make(chan posted, 1)
	go func() {
		answer, err := c.Post(context.Background(), time.Now().Add(within), message)
		outcome <- posted{answer, err}
	}()
	synctest.Wait()
	return outcome
}

// narrow is a memory that carries 100 Mbit/s each way.
type narrow struct{ *memory }

func (n narrow) Accept() (net.Conn, error) {
	conn, err := n.memory.Accept()
	return &narrowConn{conn}, err
}

func (n narrow) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.memory.dial(ctx, network, address)
	return &narrowConn{conn}, err
}

type narrowConn struct{ net.Conn }

func (c *narrowConn) Write(b []byte) (n int, err error) {
	for packet := range slices.Chunk(b, 1250) {
		time.Sleep(100 * time.Microsecond)
		sent, err := c.Conn.Write(packet)
		n += sent
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// part returns the next part of a message. Pings before it are not answered.
func (s *script) part() part {
	s.t.Helper()
	for {
		k, body, _, err := s.in.next()
		if k == framePing {
			continue
		}
		p, bad := decodePart(body)
		if k != frameMessage || err != nil || bad != nil {
			s.t.Fatalf("got a frame of kind %d, %v, %v", k, err, bad)
		}
		p.bytes = bytes.Clone(p.bytes)
		return p
	}
}

func TestMessagesArriveInOrder(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		box := new(postbox)
		m := narrow{newMemory()}
		startServer(t, ServerOptions{Listener: m, Parcels: box})
		c := startClient(t, ClientOptions{DialContext: m.dial})
		time.Sleep(time.Second)
		var sent [][]byte
		var outcomes []chan posted
		for i := range 200 {
			size := []int{1, 0, 100, partBytes, partBytes + 1, 5 * partBytes}[i%6]
			if i == 50 {
				size = longMessage
			}
			sent = append(sent, bytes.Repeat([]byte{byte(i)}, size))
			outcomes = append(outcomes, posting(c, time.Minute, sent[i]))
		}
		for i, outcome := range outcomes {
			if o := <-outcome; o.err != nil || !bytes.Equal(o.answer, sent[i]) {
				t.Errorf("message %d: an answer of %d bytes, %v", i, len(o.answer), o.err)
			}
		}
		if !slices.EqualFunc(box.got, sent, bytes.Equal) {
			t.Errorf("%d messages arrived, not as they were posted", len(box.got))
		}
	})
}

// Calls and heartbeats get through while messages fill the connection both ways for seconds.
func TestMessagesDoNotBlockCalls(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		box := new(postbox)
		m := narrow{newMemory()}
		startServer(t, ServerOptions{Listener: m, Parcels: box})
		c := startClient(t, ClientOptions{DialContext: m.dial})
		time.Sleep(time.Second)
		var outcomes []chan posted
		for range 50 {
			outcomes = append(outcomes, posting(c, time.Minute, make([]byte, longMessage)))
		}
		var slowest time.Duration
		calls := 0
		for ; box.n() < len(outcomes); calls++ {
			start := time.Now()
			if _, err := ask(c, time.Second, call(1, 1)); err != nil {
				t.Fatal(err)
			}
			slowest = max(slowest, time.Since(start))
			if calls%2 == 0 { // heartbeats alone do as well
				time.Sleep(100 * time.Millisecond)
			}
			if !c.Reachable() {
				t.Fatal("the session is down")
			}
		}
		if slowest > 20*time.Millisecond || calls < 50 {
			t.Errorf("%d calls, the slowest took %v", calls, slowest)
		}
		for _, outcome := range outcomes {
			if o := <-outcome; o.err != nil {
				t.Error(o.err)
			}
		}
	})
}

func TestMessagesInFlightAreBounded(t *testing.T) {
	for name, test := range map[string]struct{ size, flying int }{
		"number": {1, maxMessages},
		"bytes":  {messageWindow / 4, 4},
		"one":    {longMessage, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c, peer := dialed(t, ClientOptions{silence: time.Hour})
				for range test.flying + 2 {
					posting(c, time.Minute, make([]byte, test.size))
				}
				whole := 0
				for whole < test.flying {
					if peer.part().rest == 0 {
						whole++
					}
				}
				peer.expect(framePing) // and no message
				peer.send((&part{}).append(nil, frameAnswer))
				if p := peer.part(); len(p.bytes)+p.rest != test.size {
					t.Errorf("an answer made room for %d bytes", len(p.bytes)+p.rest)
				}
			})
		})
	}
}

func TestMessagesThatAreNeverSent(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, peer := dialed(t, ClientOptions{silence: time.Hour})
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		later := time.Now().Add(time.Minute)
		_, atEnd := c.Post(ended, later, nil)
		_, tooLate := c.Post(t.Context(), time.Now(), nil)
		_, tooLong := c.Post(t.Context(), later, make([]byte, MaxParcelBytes+1))
		for want, err := range map[error]error{context.Canceled: atEnd, ErrDeadline: tooLate, ErrNotSent: tooLong} {
			if !errors.Is(err, want) || !errors.Is(err, ErrNotSent) || !NotReceived(err) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
		for range maxMessagesWaiting + 1 { // the peer does not read, and one is under way
			posting(c, time.Minute, nil)
		}
		if _, err := c.Post(t.Context(), later, nil); !errors.Is(err, ErrQueueFull) || !NotReceived(err) {
			t.Errorf("one more than may wait: %v", err)
		}
		peer.conn.Close()
		synctest.Wait()
		if _, err := c.Post(t.Context(), later, nil); !errors.Is(err, ErrDown) || !NotReceived(err) {
			t.Errorf("without a session: %v", err)
		}
	})
}

// A caller that abandons a message learns whether the peer may process it, which it cannot before
// the last part is sent.
func TestAbandonedMessages(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, peer := dialed(t, ClientOptions{silence: time.Hour})
		whole := posting(c, 10*time.Millisecond, []byte("whole"))
		if p := peer.part(); string(p.bytes) != "whole" || p.rest != 0 {
			t.Errorf("got %+v", p)
		}
		half := posting(c, 10*time.Millisecond, bytes.Repeat([]byte{1}, 4*partBytes))
		waiting := posting(c, 10*time.Millisecond, []byte("waiting"))
		last := posting(c, time.Hour, []byte("last"))
		if o := <-whole; !errors.Is(o.err, ErrDeadline) || NotReceived(o.err) {
			t.Errorf("one that was sent: %v", o.err)
		}
		for name, outcome := range map[string]chan posted{"half sent": half, "waiting": waiting} {
			if o := <-outcome; !errors.Is(o.err, ErrDeadline) || !errors.Is(o.err, ErrNotSent) || !NotReceived(o.err) {
				t.Errorf("%s: %v", name, o.err)
			}
		}
		peer.part()
		peer.part()
		if end := peer.part(); end.status != 0 || end.rest != 0 || len(end.bytes) != 0 {
			t.Errorf("the end of one that was given up: %+v", end)
		}
		if p := peer.part(); string(p.bytes) != "last" {
			t.Errorf("then came %q", p.bytes)
		}
		late := part{status: uint64(CodeLate)}
		peer.send((&part{rest: 1, bytes: []byte("dropp")}).append(nil, frameAnswer))
		peer.send((&part{bytes: []byte("d")}).append(nil, frameAnswer))
		peer.send(late.append(nil, frameAnswer))
		peer.send((&part{rest: 3, bytes: []byte("the ")}).append(nil, frameAnswer))
		peer.send((&part{bytes: []byte("end")}).append(nil, frameAnswer))
		if o := <-last; o.err != nil || string(o.answer) != "the end" {
			t.Errorf("the last: %q, %v", o.answer, o.err)
		}
	})
}

func TestMessagesOfABrokenConnection(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, peer := dialed(t, ClientOptions{})
		whole := posting(c, time.Hour, []byte("whole"))
		answered := posting(c, time.Hour, []byte("half answered"))
		half := posting(c, time.Hour, make([]byte, 4*partBytes))
		waiting := posting(c, time.Hour, []byte("waiting"))
		for range 3 {
			peer.part()
		}
		peer.send((&part{bytes: []byte("yes")}).append(nil, frameAnswer))
		peer.send((&part{rest: 1, bytes: []byte("y")}).append(nil, frameAnswer))
		peer.conn.Close()
		if o := <-whole; o.err != nil || string(o.answer) != "yes" {
			t.Errorf("answered: %q, %v", o.answer, o.err)
		}
		if o := <-answered; !errors.Is(o.err, ErrBroken) || NotReceived(o.err) || o.answer != nil {
			t.Errorf("half answered: %q, %v", o.answer, o.err)
		}
		for name, outcome := range map[string]chan posted{"half sent": half, "waiting": waiting} {
			if o := <-outcome; !errors.Is(o.err, ErrDown) || !NotReceived(o.err) {
				t.Errorf("%s: %v", name, o.err)
			}
		}
	})
}

// A message is late if earlier ones took too long. A server without a ParcelHandler refuses
// messages.
func TestMessagesThatAreRefused(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		box := &postbox{slow: 20 * time.Millisecond}
		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Parcels: box})
		peer := introduced(t, m)
		p := part{status: 30_000, bytes: []byte("p")}
		peer.send(p.append(p.append(p.append(nil, frameMessage), frameMessage), frameMessage))
		for i, want := range []Code{CodeOK, CodeOK, CodeLate} {
			got, err := decodePart(peer.expect(frameAnswer))
			if err != nil || Code(got.status) != want || len(got.bytes) > 0 != (want == CodeOK) {
				t.Errorf("answer %d: %+v, %v, want %v", i, got, err, want)
			}
		}
		if box.n() != 2 {
			t.Errorf("%d were taken in", box.n())
		}

		m = newMemory()
		startServer(t, ServerOptions{Listener: m})
		c := startClient(t, ClientOptions{DialContext: m.dial})
		synctest.Wait()
		_, err := c.Post(t.Context(), time.Now().Add(time.Second), []byte("p"))
		if refused, ok := errors.AsType[*RefusedError](err); !ok || refused.Code != CodeInvalid || !NotReceived(err) {
			t.Errorf("without a handler: %v", err)
		}
	})
}

// A message that was started before frameBye is handled and answered. No other is started.
func TestMessagesOfAClosingServer(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		box := new(postbox)
		m := narrow{newMemory()}
		s := startServer(t, ServerOptions{Listener: m, Parcels: box})
		c := startClient(t, ClientOptions{DialContext: m.dial})
		time.Sleep(time.Second)
		begun := posting(c, time.Minute, make([]byte, longMessage))
		waiting := posting(c, time.Minute, []byte("waiting"))
		time.Sleep(10 * time.Millisecond)
		start := time.Now()
		if err := s.Close(t.Context()); err != nil {
			t.Error(err)
		}
		if d := time.Since(start); d > lingerFor/2 {
			t.Errorf("closed after %v", d)
		}
		if o := <-begun; o.err != nil || len(o.answer) != longMessage {
			t.Errorf("begun: %d bytes, %v", len(o.answer), o.err)
		}
		if o := <-waiting; !errors.Is(o.err, ErrDown) {
			t.Errorf("waiting: %v", o.err)
		}
		if box.n() != 1 {
			t.Errorf("%d were taken in", box.n())
		}
	})
}

// The memory for a peer that posts and does not read is bounded.
func TestUnreadAnswersAreBounded(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var out testkit.Log
		box := new(postbox)
		m := newMemory()
		s := startServer(t, ServerOptions{Listener: m, Parcels: box, Logger: out.Logger()})
		peer := introduced(t, m)
		p := part{status: 1e6, bytes: make([]byte, maxInlineAnswer+1)}
		for range maxMessages + 2 { // the first one's answer is under way
			peer.send(p.append(nil, frameMessage))
			synctest.Wait()
		}
		if s.Stats().Connections != 0 || box.n() != maxMessages+2 {
			t.Errorf("%+v after %d messages", s.Stats(), box.n())
		}
		mustLog(t, &out, "more than 64 messages")
	})
}

// Short answers need no queue: a peer that does not read them is not read from.
func TestUnreadShortAnswerStopsReading(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		box := new(postbox)
		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Parcels: box})
		peer := introduced(t, m)
		frame := (&part{status: 1e6, bytes: []byte("p")}).append(nil, frameMessage)
		peer.send(frame)
		_ = peer.conn.SetWriteDeadline(time.Now().Add(time.Second))
		if _, err := peer.conn.Write(frame); !errors.Is(err, os.ErrDeadlineExceeded) || box.n() != 1 {
			t.Errorf("%d messages were taken in; the second: %v", box.n(), err)
		}
	})
}

type longAnswer struct{}

func (longAnswer) Receive(string, []byte) []byte { return make([]byte, MaxParcelBytes+1) }

func TestAnswersThatAreTooLong(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Parcels: longAnswer{}})
		c := startClient(t, ClientOptions{DialContext: m.dial})
		synctest.Wait()
		if _, err := c.Post(t.Context(), time.Now().Add(time.Second), nil); !errors.Is(err, ErrBroken) || NotReceived(err) {
			t.Errorf("got %v", err)
		}
	})
}

// An on-demand session that only posts finds a dead peer all the same.
func TestMessagesOnDemand(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, peer := dialed(t, ClientOptions{OnDemand: true})
		time.Sleep(time.Hour)
		outcome := posting(c, time.Minute, []byte("p"))
		peer.part()
		peer.pong()
		peer.send((&part{}).append(nil, frameAnswer))
		if o := <-outcome; o.err != nil {
			t.Error(o.err)
		}
		time.Sleep(time.Hour)
		if !c.Reachable() {
			t.Error("an idle session does not count")
		}
		posting(c, time.Minute, []byte("p"))
		go peer.discard()
		synctest.Sleep(downAfter)
		if c.Reachable() {
			t.Error("reachable 300 ms after a message without an answer")
		}
	})
}

// TestPostersLeaveWhileAnswersArrive is for the race detector.
func TestPostersLeaveWhileAnswersArrive(t *testing.T) {
	t.Parallel()
	_, c := pair(t, ServerOptions{Parcels: new(postbox)}, ClientOptions{})
	var wg sync.WaitGroup
	for poster := range 8 {
		wg.Go(func() {
			message := make([]byte, 1+poster*partBytes/2)
			for i := range 50 {
				answer, err := c.Post(t.Context(), time.Now().Add(time.Duration(i)*50*time.Microsecond), message)
				if err == nil && len(answer) != len(message) {
					t.Errorf("%d bytes were answered with %d", len(message), len(answer))
				}
				clear(message) // it is the caller's again
			}
		})
	}
	wg.Wait()
	if answer, err := c.Post(t.Context(), time.Now().Add(time.Minute), []byte("p")); err != nil || string(answer) != "p" {
		t.Errorf("after all: %q, %v", answer, err)
	}
}

// elsewhere is a Handler that names a holder. It defers its replies to calls of cost 1.
type elsewhere struct{}

func (elsewhere) Handle(call *limiter.Call, _ []limiter.Result) Verdict {
	v := Verdict{Code: CodeElsewhere, Holder: strings.Repeat("n", int(call.Subject.Lo))}
	if call.Charges[0].Cost == 1 {
		return Verdict{Later: func(time.Duration) Verdict { return v }}
	}
	return v
}

func TestHolderIsNamed(t *testing.T) {
	t.Parallel()
	_, c := pair(t, ServerOptions{Handler: elsewhere{}}, ClientOptions{})
	for _, n := range []uint64{0, 2, 255} {
		for cost := range int64(2) {
			_, err := ask(c, time.Minute, call(n, cost))
			refused, ok := errors.AsType[*RefusedError](err)
			if !ok || refused.Code != CodeElsewhere || refused.Holder != strings.Repeat("n", int(n)) {
				t.Errorf("%d, %d: got %v", n, cost, err)
			}
		}
	}
}
