package httploop

import (
	"bufio"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/testkit"
)

var refuseBody = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusRequestEntityTooLarge)
})

// Clients such as Python's urllib read no answer until they have sent the whole request.
func TestAClientThatSendsFirstGetsItsRefusal(t *testing.T) {
	t.Parallel()
	l := testkit.Listen(t)
	log := slog.New(slog.DiscardHandler)
	s := New(l, Options{HTTP: httpapi.NewServer(refuseBody, log), Limiter: budget.NewConnLimiter(10, log), Hot: func(string, bool) bool { return true }})
	go s.Serve()
	defer s.Close()
	body := strings.Repeat(" ", 8<<20) // more than the sockets buffer
	for header, want := range map[string]int{"Connection: close": 413, "Connection: keep-alive": 413, "Transfer-Encoding: chunked": 400} {
		c := dial(t, l)
		if _, err := io.WriteString(c, post("/v1/check", body, header)); err != nil {
			t.Errorf("%s: %v", header, err)
		} else if got := readResponse(t, c).StatusCode; got != want {
			t.Errorf("%s: status %d, want %d", header, got, want)
		}
	}
}

func TestARefusedBodyIsDiscardedWithinBounds(t *testing.T) {
	t.Parallel()
	const head = "POST /v1/check HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 1000000000000\r\n\r\n"
	for name, pause := range map[string]time.Duration{"slow": 100 * time.Millisecond, "fast": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := start(t, refuseBody).send(head)
				began := time.Now()
				answers := bufio.NewReader(c)
				readResponse(t, answers)
				if _, err := answers.ReadByte(); err != io.EOF || time.Since(began) >= lingerTime {
					t.Fatalf("after the answer: %v, %v later", err, time.Since(began))
				}
				piece := make([]byte, 64<<10)
				for sent := 0; ; time.Sleep(pause) {
					if _, err := c.Write(piece); err != nil {
						break
					}
					sent += len(piece)
					if sent > 2*lingerBytes || time.Since(began) > 2*lingerTime {
						t.Fatalf("the connection is open after %d bytes and %v", sent, time.Since(began))
					}
				}
			})
		})
	}
}
