package middleware

import (
	"bufio"
	"io"
	"net"
	"net/http"
)

// meter is a ResponseWriter that records the status and the size of the body.
type meter struct {
	http.ResponseWriter
	status int // 0: nothing was sent
	bytes  int64
}

// writer returns the ResponseWriter for the handler. It implements http.Hijacker only if the
// underlying writer does.
func (m *meter) writer() http.ResponseWriter {
	if _, ok := m.ResponseWriter.(http.Hijacker); ok {
		return hijackableMeter{m}
	}
	return m
}

// WriteHeader records the status, unless it is an interim one.
func (m *meter) WriteHeader(status int) {
	if status >= http.StatusOK || status == http.StatusSwitchingProtocols {
		m.recordStatus(status)
	}
	m.ResponseWriter.WriteHeader(status)
}

// recordStatus records the first status that is sent.
func (m *meter) recordStatus(status int) {
	if m.status == 0 {
		m.status = status
	}
}

func (m *meter) Write(p []byte) (int, error) {
	m.recordStatus(http.StatusOK)
	n, err := m.ResponseWriter.Write(p)
	m.bytes += int64(n)
	return n, err
}

// ReadFrom implements io.ReaderFrom, so that a file can go to a socket
// without passing through this process.
func (m *meter) ReadFrom(src io.Reader) (int64, error) {
	m.recordStatus(http.StatusOK)
	n, err := io.Copy(m.ResponseWriter, src)
	m.bytes += n
	return n, err
}

// Flush implements http.Flusher.
func (m *meter) Flush() { _ = m.FlushError() }

// FlushError is what http.ResponseController calls.
func (m *meter) FlushError() error {
	m.recordStatus(http.StatusOK)
	return http.NewResponseController(m.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (m *meter) Unwrap() http.ResponseWriter { return m.ResponseWriter }

// hijackableMeter is a meter that implements http.Hijacker.
type hijackableMeter struct{ *meter }

// Hijack implements http.Hijacker.
func (m hijackableMeter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := m.ResponseWriter.(http.Hijacker).Hijack()
	if err == nil {
		m.recordStatus(http.StatusSwitchingProtocols)
	}
	return conn, buffered, err
}
