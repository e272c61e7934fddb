package httploop

import (
	"bytes"
	"context"
	"fmt"
	"net"

	"github.com/murmurate/murmurate/internal/budget"
)

// Estimates of memory, for the budget.
const (
	// connBytes is for a connection with its first buffer, and the next two come on top of it.
	connBytes  = 20 << 10
	tlsBytes   = 28 << 10
	http2Bytes = 36 << 10
	// scanBytes is for a request that net/http parses or serves, and lineBytes for each line of
	// its head. Both the scanner and the server parse the head.
	scanBytes = 32 << 10
	lineBytes = 256
)

// outOfMemory refuses a request that the budget has no room for, as package httpapi would.
var outOfMemory = func() string {
	body := fmt.Sprintf(`{"type":"about:blank","title":"Service Unavailable","status":503,"detail":%q}`+"\n", budget.ErrFull)
	return fmt.Sprintf("HTTP/1.1 503 Service Unavailable\r\nCache-Control: no-store\r\nContent-Type: application/problem+json\r\n"+
		"Content-Length: %d\r\nConnection: close\r\n\r\n%s", len(body), body)
}()

// memory is a connection's part of the budget. An eviction closes the socket and ends ctx.
type memory struct {
	ctx    context.Context
	cancel context.CancelFunc

	connection *budget.Connection
	// request counts a borrowed buffer, a large write and parsed. It is empty for a small request
	// on the fast path.
	request *budget.Hold
	// parsed is what net/http's parser and server take for the current request.
	parsed int
	// head is what connection counts for the head that the fast path remembers.
	head int
}

// init waits for room for a new connection.
func (m *memory) init(ctx context.Context, b *budget.Budget, socket net.Conn, secure bool) {
	m.ctx, m.cancel = context.WithCancel(ctx)
	size := connBytes
	disconnect := func() {
		m.cancel()
		_ = socket.Close()
	}
	if secure {
		size += tlsBytes
	}
	m.connection = b.Connect(size, disconnect)
	m.request = b.Hold(disconnect)
}

func (m *memory) release() {
	m.cancel()
	m.request.Release()
	m.connection.Release()
}

// takeParsed waits for n bytes, which it counts until the end of the request. It reports whether
// there was room. whole is the size of the request, or 0 if that is not known.
func (m *memory) takeParsed(n, whole int) bool {
	ok := m.request.TakePart(m.ctx, n, whole)
	if ok {
		m.parsed += n
	}
	return ok
}

// addParsed is takeParsed for a small request, such as a probe, which must neither wait nor fail.
func (m *memory) addParsed(n int) {
	m.parsed += n
	m.request.Grow(n)
}

// headBytes estimates the memory of a part of a head once it is parsed.
func headBytes(text []byte) int {
	head, _, _ := bytes.Cut(text, []byte("\r\n\r\n"))
	return 3*len(head) + lineBytes*bytes.Count(head, []byte{'\n'})
}

// keepHead counts h and the request that is made of it, in steps so that it seldom takes a lock.
func (m *memory) keepHead(h *parsedHead) {
	if size := (2*cap(h.raw) + 64*cap(h.headers)) &^ (minBuffer - 1); size > m.head {
		m.connection.Grow(size - m.head)
		m.head = size
	}
}

// endRequest frees what was parsed, and makes the hold ready for the next request.
func (m *memory) endRequest() {
	m.addParsed(-m.parsed)
	m.request.Progress() // in case the buffer has the next request
	m.request.Await()
}
