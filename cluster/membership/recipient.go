package membership

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/memberlist"
)

// memberlist keeps sending to the address of a dead member, and believes whatever it receives. A
// single packet would merge two clusters that share a label and a secret, if a node of the other
// cluster has taken that address. So packets and streams for a known boot begin with their
// recipient:
//
//	tag     1 byte, recipientTag
//	member  8 bytes, a hash of the boot's name up to bootSeparator
//	boot    8 bytes, a hash of the whole name
//
// Those for a seed have none, because its name is not known yet. The recipient prevents accidents.
// It is the secret that keeps attackers out.
const (
	// recipientTag differs from 244, the first byte of memberlist's label header.
	recipientTag   = 243
	memberBytes    = 1 + 8
	recipientBytes = memberBytes + 8
)

var (
	errOtherRecipient = errors.New("the stream is for a node that had this address before")
	errEmptyStream    = errors.New("the sender has closed the stream without a message")
)

// encodeRecipient returns the header for the named boot, or nil if it gets none.
func encodeRecipient(name string) []byte {
	member, _, isBoot := strings.Cut(name, bootSeparator)
	if !isBoot {
		return nil
	}
	header := binary.BigEndian.AppendUint64([]byte{recipientTag}, xxhash.Sum64String(member))
	return binary.BigEndian.AppendUint64(header, xxhash.Sum64String(name))
}

// recipientTransport adds the recipient to what it sends, and drops what is for another node.
type recipientTransport struct {
	memberlist.Transport
	self []byte
	// mustBeFound reports whether to accept streams for an earlier boot of this member.
	mustBeFound func() bool

	packets chan *memberlist.Packet
	streams chan net.Conn
	ended   chan struct{}
	once    sync.Once
	running sync.WaitGroup
}

func newRecipientTransport(inner memberlist.Transport, name string, mustBeFound func() bool) *recipientTransport {
	return &recipientTransport{
		Transport:   inner,
		self:        encodeRecipient(name),
		mustBeFound: mustBeFound,
		packets:     make(chan *memberlist.Packet),
		streams:     make(chan net.Conn),
		ended:       make(chan struct{}),
	}
}

// start passes on what arrives, until Shutdown.
func (t *recipientTransport) start() {
	t.running.Go(func() { receiveUntil(t.ended, t.Transport.PacketCh(), t.passPacket) })
	t.running.Go(func() { receiveUntil(t.ended, t.Transport.StreamCh(), t.passStream) })
}

func receiveUntil[T any](ended <-chan struct{}, from <-chan T, handle func(T)) {
	for {
		select {
		case item := <-from:
			handle(item)
		case <-ended:
			return
		}
	}
}

func (t *recipientTransport) passPacket(p *memberlist.Packet) {
	payload := bytes.TrimPrefix(p.Buf, t.self)
	if len(payload) == 0 || payload[0] == recipientTag {
		return
	}
	select {
	case t.packets <- &memberlist.Packet{Buf: payload, From: p.From, Timestamp: p.Timestamp}:
	case <-t.ended:
	}
}

func (t *recipientTransport) passStream(conn net.Conn) {
	select {
	case t.streams <- &inboundStream{Conn: conn, transport: t}:
	case <-t.ended:
		_ = conn.Close()
	}
}

func (t *recipientTransport) acceptsStream(recipient []byte) bool {
	sameMember := bytes.HasPrefix(recipient, t.self[:memberBytes])
	return bytes.Equal(recipient, t.self) || (sameMember && t.mustBeFound())
}

// PacketCh returns the packets for this node.
func (t *recipientTransport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the inbound streams. Reading one that is for another node fails.
func (t *recipientTransport) StreamCh() <-chan net.Conn { return t.streams }

// WriteToAddress sends a packet.
func (t *recipientTransport) WriteToAddress(payload []byte, to memberlist.Address) (time.Time, error) {
	packet := append(encodeRecipient(to.Name), payload...)
	if inner, ok := t.Transport.(memberlist.NodeAwareTransport); ok {
		return inner.WriteToAddress(packet, to)
	}
	return t.WriteTo(packet, to.Addr)
}

// DialAddressTimeout opens a stream.
func (t *recipientTransport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := t.dial(to, timeout)
	recipient := encodeRecipient(to.Name)
	if err != nil || recipient == nil {
		return conn, err
	}
	if _, err := conn.Write(recipient); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

func (t *recipientTransport) dial(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if inner, ok := t.Transport.(memberlist.NodeAwareTransport); ok {
		return inner.DialAddressTimeout(to, timeout)
	}
	return t.DialTimeout(to.Addr, timeout)
}

// Shutdown stops the inner transport first, because its listeners block until what they have
// read is received.
func (t *recipientTransport) Shutdown() error {
	err := t.Transport.Shutdown()
	t.once.Do(func() { close(t.ended) })
	t.running.Wait()
	return err
}

// inboundStream checks the recipient in its first Read. memberlist calls that in the stream's own
// goroutine and with a deadline, so a slow sender delays no other stream.
type inboundStream struct {
	net.Conn
	transport *recipientTransport
	checked   bool
}

// Read reads what follows the recipient.
func (s *inboundStream) Read(p []byte) (int, error) {
	if s.checked || len(p) == 0 {
		return s.Conn.Read(p)
	}
	s.checked = true
	n, err := s.readFirst(p)
	if n == 0 && errors.Is(err, io.EOF) {
		// A health check does this, and so does a node that has timed out. memberlist would report
		// a stream with the wrong label.
		return 0, errEmptyStream
	}
	return n, err
}

func (s *inboundStream) readFirst(p []byte) (int, error) {
	n, err := io.ReadFull(s.Conn, p[:1])
	if err != nil || p[0] != recipientTag {
		return n, err
	}
	recipient := [recipientBytes]byte{recipientTag}
	if _, err := io.ReadFull(s.Conn, recipient[1:]); err != nil {
		return 0, err
	}
	if !s.transport.acceptsStream(recipient[:]) {
		return 0, errOtherRecipient
	}
	return s.Conn.Read(p)
}
