package main

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// protocol writes requests and verifies their answers.
type protocol interface {
	// appendRequest appends a request for the keys that next returns.
	appendRequest(b []byte, next func() int64) []byte
	// readAnswer reads one answer. A denial is an error.
	readAnswer(in *bufio.Reader) (tally, error)
}

// generator sends requests from one epoll loop, with at most one in flight on each connection.
// A request costs it one write and one read. A goroutine for each connection would cost as
// much as a fast server does, and would set the rate.
type generator struct {
	protocol protocol
	nextKey  func() int64
	epoll    int
	sockets  []*socket
	conns    []io.ReadWriter
	// admitted counts the checks of all runs, and may be read during one.
	admitted atomic.Int64
}

// schedule says when a generator sends requests.
type schedule struct {
	// length and requests end the run, whichever is reached first. 0 requests: no such bound.
	length   time.Duration
	requests int
	// rate is the arrivals per second. An arrival waits while all connections are in use.
	// 0: each connection sends its next request as soon as it has an answer.
	rate float64
	// observe, if set, receives the time from each scheduled arrival to its answer.
	observe func(time.Duration)
}

func randomKey() int64 { return rand.Int64N(uniformKeys) } //nolint:gosec // no secret

// newGenerator spreads n connections over addrs. They use TLS unless config is nil.
func (l *lab) newGenerator(p protocol, addrs []string, config *tls.Config, n int) (*generator, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	g := &generator{protocol: p, nextKey: randomKey, epoll: epoll}
	l.cleanups = append(l.cleanups, g.close)
	for i := range n {
		s, err := dialSocket(addrs[i%len(addrs)])
		if err != nil {
			return nil, err
		}
		g.sockets = append(g.sockets, s)
		g.conns = append(g.conns, s)
		if config != nil {
			conn := tls.Client(s, config)
			if err := conn.Handshake(); err != nil { //nolint:noctx // the socket has a timeout
				return nil, err
			}
			g.conns[i] = conn
		}
		if err := unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, s.fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)}); err != nil {
			return nil, err
		}
	}
	return g, nil
}

func (g *generator) close() {
	for _, s := range g.sockets {
		_ = s.Close() // nothing is left to send
	}
	_ = unix.Close(g.epoll)
}

// saturate is the driver of a closed loop.
func (g *generator) saturate(length time.Duration) (tally, error) {
	return g.run(schedule{length: length})
}

// run sends requests as scheduled, and waits for all their answers.
func (g *generator) run(s schedule) (total tally, err error) {
	// Without a spare P, the runtime would wake another thread at each blocking call.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	var (
		free    = make(chan int, len(g.conns))
		arrived = make([]time.Duration, len(g.conns))
		events  = make([]unix.EpollEvent, 64)
		ready   []unix.EpollEvent
		in      = bufio.NewReaderSize(nil, 1<<17)
		out     []byte
	)
	for i := range g.conns {
		free <- i
	}
	for began, sent := time.Now(), 0; ; {
		now := time.Since(began)
		due := time.Duration(0)
		if s.rate > 0 {
			due = time.Duration(float64(sent) / s.rate * float64(time.Second))
		}
		more := max(now, due) < s.length && (s.requests == 0 || sent < s.requests)
		switch canSend := more && len(free) > 0; {
		case canSend && due <= now:
			i := <-free
			out = g.protocol.appendRequest(out[:0], g.nextKey)
			arrived[i] = due
			sent++
			_, err = g.conns[i].Write(out)
		case len(ready) > 0:
			i := int(ready[0].Fd)
			ready = ready[1:]
			in.Reset(g.conns[i])
			var got tally
			got, err = g.protocol.readAnswer(in)
			if err != nil {
				break
			}
			if s.observe != nil {
				s.observe(time.Since(began) - arrived[i])
			}
			total.add(got)
			g.admitted.Add(int64(got.admitted))
			free <- i
		case canSend:
			ready, err = g.poll(events, due-now)
		case len(free) < len(g.conns):
			ready, err = g.await(events)
		default:
			return total, nil
		}
		if err != nil && !errors.Is(err, unix.EINTR) {
			return total, err
		}
	}
}

// await waits for connections that have an answer.
func (g *generator) await(events []unix.EpollEvent) ([]unix.EpollEvent, error) {
	n, err := unix.EpollWait(g.epoll, events, int(patience.Milliseconds()))
	if n == 0 && err == nil {
		err = fmt.Errorf("no answer for %v", patience)
	}
	return events[:max(n, 0)], err
}

// poll is await with a timeout that may be far below epoll's millisecond.
func (g *generator) poll(events []unix.EpollEvent, timeout time.Duration) ([]unix.EpollEvent, error) {
	limit := unix.NsecToTimespec(int64(timeout))
	if n, err := unix.Ppoll([]unix.PollFd{{Fd: int32(g.epoll), Events: unix.POLLIN}}, &limit, nil); n <= 0 {
		return nil, err
	}
	return g.await(events)
}
