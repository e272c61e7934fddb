package envoy

import (
	"encoding/binary"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/credentials"

	"github.com/murmurate/murmurate/internal/budget"
)

// Estimates of memory, for the budget.
const (
	plainBytes = 64 << 10
	tlsBytes   = 28 << 10
	// streamBytes is for a call, and frameBytes for each frame of it. The content of a frame counts
	// several times: gRPC rounds its buffers up, expands headers, and keeps the response.
	streamBytes   = 8 << 10
	frameBytes    = 64
	dataFactor    = 2
	headersFactor = 4
	// freeBytes of a connection's calls are not counted, so that a few calls take no lock.
	freeBytes = 32 << 10
)

// From RFC 9113, sections 3.4, 4.1 and 6.
const (
	prefaceSize     = 24
	frameHeaderSize = 9

	dataFrame         = 0x0
	headersFrame      = 0x1
	resetFrame        = 0x3
	continuationFrame = 0x9
	endStreamFlag     = 0x1
)

// meteredListener waits for room in the budget before it hands gRPC a connection.
type meteredListener struct {
	net.Listener
	server *Server
}

func (l meteredListener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	b := l.server.budget
	disconnect := func() { _ = socket.Close() }
	return &meteredSocket{socket, b.Connect(l.server.connBytes, disconnect), b.Hold(disconnect)}, nil
}

// meteredSocket is a connection with its part of the budget. An eviction closes it.
type meteredSocket struct {
	net.Conn
	memory *budget.Connection
	hold   *budget.Hold
}

func (s *meteredSocket) Close() error {
	s.memory.Release()
	return s.Conn.Close()
}

// meteredCredentials put a meter on each meteredSocket, above TLS.
type meteredCredentials struct {
	credentials.TransportCredentials
	server *Server
}

func (c meteredCredentials) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := c.TransportCredentials.ServerHandshake(raw)
	if err != nil {
		return nil, nil, err
	}
	socket := raw.(*meteredSocket)
	return &meter{
		Conn: conn, server: c.server, memory: socket.memory, hold: socket.hold,
		in: frameScanner{skip: prefaceSize}, streams: make(map[uint32]stream),
	}, info, nil
}

// meter counts the calls of a connection towards the budget. gRPC buffers a message before a
// handler sees it and a response after the handler has returned, and reports neither. So the meter
// follows the HTTP/2 frames.
type meter struct {
	net.Conn
	server *Server
	memory *budget.Connection
	hold   *budget.Hold

	mu      sync.Mutex
	in, out frameScanner
	streams map[uint32]stream // the open ones; nil after Close
	lastID  uint32
	bytes   int // of streams
	counted int // what hold has
}

type stream struct {
	bytes    int
	answered bool
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.Conn.Read(p)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.streams == nil {
		return n, err
	}
	m.in.scan(p[:n], m.received)
	if !m.settle() {
		return 0, budget.ErrFull
	}
	return n, err
}

func (m *meter) received(f frame) {
	s, open := m.streams[f.stream]
	size := frameBytes
	switch {
	case f.kind == headersFrame && f.stream > m.lastID:
		m.lastID = f.stream
		size = streamBytes + headersFactor*f.length
	case !open:
		return
	case f.kind == resetFrame:
		m.end(f.stream)
		return
	case f.kind == dataFrame:
		size += dataFactor * f.length
	case f.kind == headersFrame, f.kind == continuationFrame:
		size += headersFactor * f.length
	default:
		return
	}
	s.bytes += size
	m.bytes += size
	m.streams[f.stream] = s
}

func (m *meter) Write(p []byte) (int, error) {
	m.mu.Lock()
	before := len(m.streams)
	m.out.scan(p, m.sent)
	if len(m.streams) < before {
		m.memory.Served(time.Now())
		m.settle()
		if m.counted > 0 {
			m.hold.Progress()
		}
	}
	m.mu.Unlock()
	return m.Conn.Write(p)
}

func (m *meter) sent(f frame) {
	switch s, open := m.streams[f.stream]; {
	case !open:
	case f.kind == dataFrame:
		s.answered = true
		m.streams[f.stream] = s
	case f.kind == resetFrame, f.kind == headersFrame && f.flags&endStreamFlag != 0:
		m.end(f.stream)
		if !s.answered {
			m.server.failedCalls.Add(1)
		}
	}
}

func (m *meter) end(id uint32) {
	m.bytes -= m.streams[id].bytes
	delete(m.streams, id)
}

// settle brings the hold up to date, and reports whether the connection may go on.
func (m *meter) settle() bool {
	change := max(m.bytes-freeBytes, 0) - m.counted
	m.counted += change
	return change == 0 || m.hold.Grow(change)
}

func (m *meter) Close() error {
	err := m.Conn.Close()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.streams = nil
	m.hold.Release()
	return err
}

// frame is the header of an HTTP/2 frame.
type frame struct {
	length      int
	kind, flags byte
	stream      uint32
}

// frameScanner finds the frames in one direction of a connection.
type frameScanner struct {
	skip   int // bytes before the next header
	header [frameHeaderSize]byte
	filled int // bytes of header
}

// scan passes visit each frame whose header ends in data.
func (s *frameScanner) scan(data []byte, visit func(frame)) {
	for len(data) > s.skip {
		n := copy(s.header[s.filled:], data[s.skip:])
		data = data[s.skip+n:]
		s.skip = 0
		s.filled += n
		if s.filled == frameHeaderSize {
			h := s.header[:]
			s.skip = int(binary.BigEndian.Uint32(h) >> 8)
			s.filled = 0
			visit(frame{length: s.skip, kind: h[3], flags: h[4], stream: binary.BigEndian.Uint32(h[5:]) &^ (1 << 31)})
		}
	}
	s.skip -= len(data)
}
