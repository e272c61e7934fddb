package transport

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// ledger is a Feed of numbers, each written as recordBytes bytes, in the order
// in which they came.
type ledger struct {
	recordBytes int           // at least 8
	slow        time.Duration // the duration of a merge

	mu     sync.Mutex
	rows   []uint64
	merges int
}

func (l *ledger) Head() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return uint64(len(l.rows))
}

func (l *ledger) Since(b []byte, after uint64, limit int) ([]byte, uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for start := len(b); after < uint64(len(l.rows)); after++ {
		if len(b) > start && len(b)-start+l.recordBytes > limit {
			break
		}
		b = binary.LittleEndian.AppendUint64(b, l.rows[after])
		b = append(b, make([]byte, l.recordBytes-8)...)
	}
	return b, after
}

// mergeCount returns how often Merge was called.
func (l *ledger) mergeCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.merges
}

func (l *ledger) Merge(records []byte) error {
	time.Sleep(l.slow)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.merges++
	if len(records)%l.recordBytes != 0 {
		return errors.New("odd length")
	}
	for record := range slices.Chunk(records, l.recordBytes) {
		if n := binary.LittleEndian.Uint64(record); !slices.Contains(l.rows, n) {
			l.rows = append(l.rows, n)
		}
	}
	return nil
}

func (l *ledger) add(n ...uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rows = append(l.rows, n...)
}

// has reports whether l holds exactly n.
func (l *ledger) has(n ...uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Equal(slices.Sorted(slices.Values(l.rows)), n)
}

func holding(n ...uint64) *ledger { return &ledger{recordBytes: 8, rows: n} }

// Both ends send all their records and then each new one, without any call, and nothing more.
func TestFeedsBecomeEqual(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		atServer := holding(1, 2)
		atClient := holding(3)
		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Feed: atServer})
		startClient(t, ClientOptions{DialContext: m.dial, Feed: atClient})
		time.Sleep(2 * pingEvery)
		if !atServer.has(1, 2, 3) || !atClient.has(1, 2, 3) {
			t.Fatalf("server %v, client %v", atServer.rows, atClient.rows)
		}
		atServer.add(4)
		atClient.add(5)
		time.Sleep(2 * pingEvery)
		if !atServer.has(1, 2, 3, 4, 5) || !atClient.has(1, 2, 3, 4, 5) {
			t.Errorf("later: server %v, client %v", atServer.rows, atClient.rows)
		}
		time.Sleep(time.Second)
		merges := atServer.mergeCount() + atClient.mergeCount()
		time.Sleep(time.Hour)
		if again := atServer.mergeCount() + atClient.mergeCount() - merges; again != 0 {
			t.Errorf("%d times told again", again)
		}
	})
}

// A new connection sends all records again, because the peer may have lost them.
func TestNewConnectionSendsWholeFeed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Feed: holding(1, 2)})
		for range 2 {
			feed := holding()
			c := startClient(t, ClientOptions{DialContext: m.dial, Feed: feed})
			time.Sleep(2 * pingEvery)
			if !feed.has(1, 2) {
				t.Errorf("got %v", feed.rows)
			}
			c.Close()
			<-c.Done()
		}
	})
}

// When a reply arrives, each end has the records that the other had when it sent the call or
// reply.
func TestAnswersComeAfterTheFeed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		atServer := holding()
		atClient := holding()
		atClient.slow = time.Millisecond
		atServer.slow = time.Millisecond
		var missed bool
		h := handlerFunc(func(call *limiter.Call, results []limiter.Result) Code {
			missed = missed || !slices.Contains(atServer.rows, call.Subject.Lo)
			atServer.add(call.Subject.Lo + 1000)
			results[0].Allowed = true
			return CodeOK
		})
		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Handler: h, Feed: atServer})
		c := startClient(t, ClientOptions{DialContext: m.dial, Feed: atClient})
		synctest.Wait()
		for n := uint64(1); n <= 100; n++ {
			atClient.add(n)
			if _, err := ask(c, time.Second, call(n, 1)); err != nil {
				t.Fatal(err)
			}
			if !slices.Contains(atClient.rows, n+1000) {
				t.Fatalf("call %d is answered before what came with it", n)
			}
		}
		if missed {
			t.Error("a call was decided before what came with it")
		}
	})
}

// A long feed is sent in parts, with calls and heartbeats between them.
func TestLongFeedDoesNotBlockCalls(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		long := &ledger{recordBytes: 8 << 10}
		for n := range uint64(512) { // 4 MiB
			long.add(n)
		}
		got := &ledger{recordBytes: 8 << 10}
		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Feed: long})
		peer := introduced(t, m)
		longest := 0
		for pong := 0; got.Head() < long.Head(); pong++ {
			peer.send(appendPing(nil, framePing, 0, 1))
			told := 0
			for {
				k, body, _, err := peer.in.next()
				if err != nil {
					t.Fatal(err)
				}
				if k == framePong {
					break
				}
				told += len(body)
				if k != frameFeed || len(body) > feedFrameBytes || told > feedBurst+feedFrameBytes {
					t.Fatalf("pong %d after %d bytes of kind %d", pong, told, k)
				}
				if err := got.Merge(body); err != nil {
					t.Fatal(err)
				}
			}
			longest = max(longest, told)
		}
		if longest < feedBurst/2 {
			t.Errorf("at most %d bytes at once", longest)
		}

		atClient := &ledger{recordBytes: 8 << 10}
		c := startClient(t, ClientOptions{DialContext: m.dial, Feed: atClient})
		synctest.Wait()
		for atClient.Head() < long.Head() {
			if _, err := ask(c, 10*time.Millisecond, call(1, 1)); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// An idle on-demand session exchanges new records only on Refresh.
func TestRefresh(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		atServer := holding()
		atClient := holding()
		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Feed: atServer})
		c := startClient(t, ClientOptions{DialContext: m.dial, Feed: atClient, OnDemand: true})
		time.Sleep(time.Second)
		atServer.add(1)
		atClient.add(2)
		time.Sleep(time.Hour)
		if !atServer.has(1) || !atClient.has(2) {
			t.Errorf("the session is not idle: server %v, client %v", atServer.rows, atClient.rows)
		}
		c.Refresh()
		synctest.Wait()
		if !atServer.has(1, 2) || !atClient.has(1, 2) {
			t.Errorf("server %v, client %v", atServer.rows, atClient.rows)
		}
		if !c.Reachable() {
			t.Error("the session has suffered")
		}
		m.cut()
		synctest.Wait()
		c.Refresh() // without a session, it does nothing
	})
}

// One refresh brings all of a long feed.
func TestRefreshFetchesWholeFeed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		long := &ledger{recordBytes: 8 << 10}
		for n := range uint64(512) { // 4 MiB
			long.add(n)
		}
		atClient := &ledger{recordBytes: 8 << 10}
		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Feed: long})
		c := startClient(t, ClientOptions{DialContext: m.dial, Feed: atClient, OnDemand: true})
		synctest.Wait()
		c.Refresh()
		time.Sleep(2 * time.Second)
		if atClient.Head() != long.Head() {
			t.Errorf("%d of %d have come", atClient.Head(), long.Head())
		}
	})
}

// A peer that does not answer a refresh becomes unreachable.
func TestRefreshFindsADeadPeer(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, peer := dialed(t, ClientOptions{OnDemand: true})
		go peer.discard()
		time.Sleep(time.Hour)
		c.Refresh()
		synctest.Sleep(downAfter)
		if c.Reachable() {
			t.Error("reachable 300 ms after a refresh without an answer")
		}
	})
}

func TestRecordsThatCannotBeMerged(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var out testkit.Log
		odd := closeFrame(append(openFrame(nil, frameFeed), "odd"...), 0)
		c, server := dialed(t, ClientOptions{Logger: out.Logger(), Peer: "server", Feed: holding()})
		server.send(odd)
		failed := asking(c, time.Second)
		indexes, _ := server.entries()
		server.answer(0, indexes...)
		if err := <-failed; err != nil {
			t.Errorf("the session did not survive: %v", err)
		}
		mustLog(t, &out, "ignoring a peer's overrides", "odd length")

		m := newMemory()
		startServer(t, ServerOptions{Listener: m, Logger: out.Logger(), Feed: holding()})
		client := introduced(t, m)
		client.send(odd)
		client.send(appendPing(nil, framePing, 0, 1))
		client.expect(framePong)
		mustLog(t, &out, "ignoring a peer's overrides")
	})
}

func TestClientWithoutAFeedIgnoresRecords(t *testing.T) {
	t.Parallel()
	_, c := pair(t, ServerOptions{Feed: holding(1)}, ClientOptions{})
	if _, err := ask(c, time.Minute, call(1, 1)); err != nil {
		t.Errorf("without a feed: %v", err)
	}
}

func TestFeedInEveryProtocol(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for protocol := uint8(minProtocol); protocol <= maxProtocol; protocol++ {
			m := newMemory()
			startServer(t, ServerOptions{Listener: m, Feed: holding(1)})
			conn, err := m.dial(t.Context(), "", "")
			if err != nil {
				t.Fatal(err)
			}
			peer := newScript(t, conn)
			hi := newHello(node("client"), "")
			hi.max = protocol
			peer.send(encodeHello(hi))
			peer.expect(frameHello)
			peer.send(appendPing(nil, framePing, 0, 1))
			peer.expect(frameFeed)
			peer.expect(framePong)
		}
	})
}
