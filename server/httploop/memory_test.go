package httploop

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/budget"
)

func TestStalledClientsStayWithinTheBudget(t *testing.T) {
	t.Parallel()
	const memory = 50 << 20
	var head strings.Builder
	for i := range 4000 {
		fmt.Fprintf(&head, "%x:\r\n", i)
	}
	body := strings.Repeat(" ", 200<<10)
	for name, sent := range map[string]string{
		"fast body":       strings.TrimSuffix(post("/v1/check", body), " "),
		"slow body":       strings.TrimSuffix(post("/other", body), " "),
		"chunked body":    chunked + "fffff\r\n" + body,
		"head":            "GET / HTTP/1.1\r\n" + head.String(),
		"unread response": strings.Repeat(line("GET /gateway?large HTTP/1.1"), 20),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := budget.New(memory, slog.New(slog.DiscardHandler))
				s := startWithin(t, b.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if _, err := io.Copy(io.Discard, r.Body); err != nil {
						w.WriteHeader(http.StatusServiceUnavailable)
					} else if r.URL.RawQuery == "large" {
						io.WriteString(w, body)
					}
				}), ""), nil, b)
				var conns []net.Conn
				for b.Usage()[1].Dropped < 3 {
					conns = append(conns, s.send(sent))
					if len(conns) > 100 {
						t.Fatalf("nothing is dropped: %+v", b.Usage())
					}
					time.Sleep(50 * time.Millisecond)
				}
				if u := b.Usage()[1]; u.Bytes > memory/4 {
					t.Errorf("usage is %+v", u)
				}
				for _, request := range []string{get, post("/v1/check", body), post("/other", body)} {
					conns = append(conns, s.send(request))
					if got := readResponse(t, conns[len(conns)-1]); got.StatusCode != http.StatusOK {
						t.Errorf("%.20q got %s", request, got.Status)
					}
				}
				for _, c := range conns {
					c.Close()
				}
				time.Sleep(time.Minute)
				if u := b.Usage(); u[0].Bytes != 0 || u[1].Bytes != 0 {
					t.Errorf("left over: %+v", u)
				}
			})
		})
	}
}

func TestFullBudgetRefusesOnlyLargeRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(50<<20, slog.New(slog.DiscardHandler))
		s := startWithin(t, http.HandlerFunc(echo), nil, b)
		others := b.Hold(nil)
		others.Run()
		others.Grow(10 << 20)
		if got, _ := s.converse([]string{post("/v1/check", strings.Repeat(" ", 20<<10))}, false); got != outOfMemory {
			t.Errorf("a large request got %.200q", got)
		}
		for _, request := range bothPaths {
			if got := readResponse(t, s.send(request)); got.StatusCode != http.StatusOK {
				t.Errorf("%q got %s", request, got.Status)
			}
		}
	})
}
