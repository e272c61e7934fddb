package faults

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// plainConn is one connection. Its HTTP costs far less than an http.Client, so that one core
// can overload the nodes on another.
type plainConn struct {
	addr    string
	conn    net.Conn // nil if it is closed
	reader  *bufio.Reader
	request []byte
	body    bytes.Buffer
}

func (c *plainConn) open() error {
	if c.conn != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	conn, err := harness.Dial(ctx, "tcp", c.addr)
	if err != nil {
		return err
	}
	c.conn = conn
	c.reader = bufio.NewReader(conn)
	return nil
}

func (c *plainConn) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// post returns the status 0 if no answer came. The answer is valid until the next call.
func (c *plainConn) post(path string, body []byte) (status int, answer []byte) {
	if c.open() != nil {
		return 0, nil
	}
	c.request = fmt.Appendf(c.request[:0], "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", path, len(body), body)
	c.conn.SetDeadline(time.Now().Add(harness.Patience))
	c.conn.Write(c.request) // if this fails, so does the read
	resp, err := http.ReadResponse(c.reader, nil)
	if err == nil {
		c.body.Reset()
		_, err = c.body.ReadFrom(resp.Body)
	}
	if err != nil {
		c.close()
		return 0, nil
	}
	if resp.Close {
		c.close()
	}
	return resp.StatusCode, c.body.Bytes()
}

// bulkCounts says what became of some checks.
type bulkCounts struct {
	admitted int
	refused  int // with 503 or another error
	denied   int
	lost     int // without an answer
	inDoubt  int // those of refused and lost that may have been charged
}

func (c *bulkCounts) add(other bulkCounts) {
	c.admitted += other.admitted
	c.refused += other.refused
	c.denied += other.denied
	c.lost += other.lost
	c.inDoubt += other.inDoubt
}

func (c bulkCounts) failed() int { return c.refused + c.denied + c.lost }

func (c bulkCounts) total() int { return c.admitted + c.failed() }

// explains reports whether the checks can have charged so many units.
func (c bulkCounts) explains(used int) bool {
	return used >= c.admitted && used <= c.admitted+c.inDoubt
}

func (c bulkCounts) String() string {
	return fmt.Sprintf("%d admitted, %d denied, %d refused, %d unanswered", c.admitted, c.denied, c.refused, c.lost)
}

// countStatus returns the counts of one check.
func countStatus(status int) bulkCounts {
	switch status {
	case 0:
		return bulkCounts{lost: 1, inDoubt: 1}
	case http.StatusOK:
		return bulkCounts{admitted: 1}
	case http.StatusTooManyRequests, http.StatusForbidden:
		return bulkCounts{denied: 1}
	default:
		return bulkCounts{refused: 1}
	}
}

// visit calls a route of e2e/limitservice.
func (c *plainConn) visit(route, user string) bulkCounts {
	status, _ := c.post(route+"?user="+user, nil)
	return countStatus(status)
}

// batchOf returns the body of a batch.
func batchOf(size int, check func(i int) string) []byte {
	body := []byte(`{"checks":[`)
	for i := range size {
		body = append(body, check(i)...)
		body = append(body, ',')
	}
	return append(body[:len(body)-1], "]}"...)
}

// batch sends a batch. It searches the answer, because decoding it would cost as much as deciding it.
func (c *plainConn) batch(size int, check func(i int) string) (counts bulkCounts) {
	status, answer := c.post("/v1/check/batch", batchOf(size, check))
	if status == 0 {
		return bulkCounts{lost: size, inDoubt: size}
	}
	counts.admitted = bytes.Count(answer, []byte(`{"allowed":true`))
	if counts.admitted == size {
		return counts
	}
	counts.denied = bytes.Count(answer, []byte(`{"allowed":false`)) - bytes.Count(answer, []byte(`"source":"fail_closed"`))
	counts.refused = size - counts.admitted - counts.denied
	counts.inDoubt = bytes.Count(answer, []byte("may have been applied"))
	return counts
}

// randomBatches returns a call that checks random keys of a policy, from key-0 up.
func randomBatches(policy string, keys, size int) func(*plainConn) bulkCounts {
	return func(c *plainConn) bulkCounts {
		return c.batch(size, func(int) string {
			return fmt.Sprintf(`{"policy":%q,"key":"key-%d"}`, policy, rand.IntN(keys))
		})
	}
}

// randomChecks is like randomBatches, with one check in each request.
func randomChecks(policy string, keys int) func(*plainConn) bulkCounts {
	return func(c *plainConn) bulkCounts {
		status, _ := c.post("/v1/check", fmt.Appendf(nil, `{"policy":%q,"key":"key-%d"}`, policy, rand.IntN(keys)))
		return countStatus(status)
	}
}

// spike is a set of connections, each of which sends its next request as soon as it has an answer.
type spike struct {
	began time.Time
	load  *harness.Generator
	conns []plainConn

	mu     sync.Mutex
	counts bulkCounts
}

// startSpike spreads the connections over the nodes. It opens all of them before the first call.
func startSpike(nodes []*harness.Node, connections int, call func(*plainConn) bulkCounts) *spike {
	conns := make([]plainConn, connections)
	// One at a time could take so long that a node closes the first ones as idle.
	harness.InParallel(connections, 64, func(i int) {
		conns[i].addr = nodes[i%len(nodes)].HTTP
		conns[i].open() // the first call tries again, and counts a failure
	})
	idle := make(chan *plainConn, connections)
	for i := range conns {
		idle <- &conns[i]
	}
	s := &spike{began: time.Now(), conns: conns}
	s.load = harness.Load{Callers: connections}.Start(nodes[0].T, func(int) {
		conn := <-idle
		counts := call(conn)
		s.mu.Lock()
		s.counts.add(counts)
		s.mu.Unlock()
		if counts.lost > 0 {
			time.Sleep(100 * time.Millisecond) // a dead node refuses connections at once
		}
		idle <- conn
	})
	return s
}

func (s *spike) sofar() bulkCounts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts
}

// stop lets no more requests begin, and returns how many checks a second were admitted until now.
func (s *spike) stop() (perSecond float64) {
	s.load.Cancel()
	return float64(s.sofar().admitted) / time.Since(s.began).Seconds()
}

// finish stops the spike, and waits for the requests in flight.
func (s *spike) finish() bulkCounts {
	s.load.Stop()
	for i := range s.conns {
		s.conns[i].close()
	}
	return s.counts
}
