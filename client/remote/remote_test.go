package remote

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func post() *Request {
	return &Request{Method: http.MethodPost, Target: "/", Header: http.Header{}, Body: []byte("x"), Accept: func(*Response) (bool, error) { return false, nil }}
}

func TestNameStandsForAllItsAddresses(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs several loopback addresses")
	}
	t.Parallel()
	servers := make(map[string]*httptest.Server)
	_, port, _ := net.SplitHostPort(testkit.FreeAddr(t))
	for _, ip := range []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"} {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", ip+":"+port)
		if err != nil {
			t.Fatal(err)
		}
		servers[ip] = &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: time.Minute,
			Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(ip)) })}}
		servers[ip].Start()
		defer servers[ip].Close()
	}
	var mu sync.Mutex
	records := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")}
	p := New(Options{
		URLs: []*url.URL{{Scheme: "http", Host: "localhost:" + port}}, Timeout: time.Minute, Probe: post, Logger: slog.New(slog.DiscardHandler),
		Lookup: func(context.Context, string) ([]netip.Addr, error) {
			mu.Lock()
			defer mu.Unlock()
			return slices.Clone(records), nil
		},
	})
	defer p.Close()
	await := func(want ...string) {
		t.Helper()
		var got []string
		for deadline := time.Now().Add(30 * time.Second); !slices.Equal(got, want); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("requests went to %v, want %v", got, want)
			}
			got = nil
			for range want {
				if response, err := p.Do(t.Context(), post()); err == nil {
					got = append(got, string(response.Body))
				}
			}
			slices.Sort(got)
		}
	}
	await("127.0.0.1", "127.0.0.2")
	mu.Lock()
	records[1] = netip.MustParseAddr("127.0.0.3")
	mu.Unlock()
	servers["127.0.0.2"].Close()
	await("127.0.0.1", "127.0.0.3")
}

func TestBatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var sizes []int
		b := &Batcher{Max: 4, Send: func(messages [][]byte, _ time.Time) ([][]byte, error) {
			mu.Lock()
			sizes = append(sizes, len(messages))
			mu.Unlock()
			if string(messages[0]) == "slow" {
				time.Sleep(time.Second)
			}
			return messages, nil
		}}
		submit := func(message string) *Pending {
			p := &Pending{Message: []byte(message)}
			b.Submit(p)
			synctest.Wait()
			return p
		}
		began := time.Now()
		<-submit("alone").Done
		if time.Since(began) != 0 {
			t.Errorf("a lone message took %v", time.Since(began))
		}
		submit("slow")
		submit("slow")
		first := submit("first")
		left := submit("left")
		last := submit("last")
		if sent, done := b.Abandon(left); sent || done {
			t.Errorf("a queued message: sent %v, done %v", sent, done)
		}
		<-last.Done
		if time.Since(began) != stall || string(first.Reply) != "first" || string(last.Reply) != "last" {
			t.Errorf("behind slow batches: %q and %q after %v", first.Reply, last.Reply, time.Since(began))
		}
		b.Submit(&Pending{Message: make([]byte, batchBytes+1)}, &Pending{Message: []byte("small")})
		if err := b.Close(t.Context()); err != nil || !slices.Equal(sizes, []int{1, 1, 1, 2, 1, 1}) {
			t.Errorf("batches of %v: %v", sizes, err)
		}
	})
}

func TestBatcherDividesACrowdAmongItsLanes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sizes := make(chan int, 8)
		b := &Batcher{Max: 256, Send: func(messages [][]byte, _ time.Time) ([][]byte, error) {
			sizes <- len(messages)
			time.Sleep(time.Millisecond)
			return messages, nil
		}}
		// Each crowd but the first follows a batch that has woken several callers.
		for _, want := range [][]int{{minShare, minShare + 1}, {2*minShare - 1}, {1}, {150, 150}} {
			var crowd []*Pending
			for _, size := range want {
				for range size {
					crowd = append(crowd, new(Pending))
				}
			}
			b.Submit(crowd...)
			synctest.Wait()
			var got []int
			for len(sizes) > 0 {
				got = append(got, <-sizes)
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("%d messages left at once in batches of %v, want %v", len(crowd), got, want)
			}
			time.Sleep(stall)
		}
		if err := b.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
