package httploop

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	ordinary = []byte(post("/v1/check", check, "User-Agent: test", "Content-Type: application/json", "Accept-Encoding: gzip"))
	jsonType = []string{"application/json"}
	allowed  = []byte(`{"allowed":true}`)
)

func constant(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	w.Header()["Content-Type"] = jsonType
	w.Write(allowed)
}

func dial(t testing.TB, l net.Listener) net.Conn {
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// connect starts a server on loopback, and returns a function that makes one request to it. The
// server is "fast", "lent" (nothing is hot) or "net/http".
func connect(t testing.TB, kind string) (roundTrip func()) {
	l := testkit.Listen(t)
	log := slog.New(slog.DiscardHandler)
	standard := httpapi.NewServer(http.HandlerFunc(constant), log)
	if kind == "net/http" {
		go standard.Serve(l)
		t.Cleanup(func() { standard.Close() })
	} else {
		s := New(l, Options{HTTP: standard, Limiter: budget.NewConnLimiter(1, log), Hot: func(string, bool) bool { return kind == "fast" }})
		go s.Serve()
		t.Cleanup(func() { s.Close() })
	}
	c := dial(t, l)
	answer := make([]byte, 1024)
	return func() {
		c.Write(ordinary)
		if n, err := c.Read(answer); !bytes.HasSuffix(answer[:n], allowed) {
			t.Fatalf("got %q, %v", answer[:n], err)
		}
	}
}

func TestRepeatedRequestAllocatesNothing(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector empties pools")
	}
	if n := testing.AllocsPerRun(200, connect(t, "fast")); n > 0 {
		t.Errorf("%v allocations for a request", n)
	}
}

func BenchmarkRoundTrip(b *testing.B) {
	for _, kind := range []string{"fast", "lent", "net/http"} {
		b.Run(kind, func(b *testing.B) {
			roundTrip := connect(b, kind)
			b.ReportAllocs()
			for b.Loop() {
				roundTrip()
			}
		})
	}
}
