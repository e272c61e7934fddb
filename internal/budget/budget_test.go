package budget

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

// bubble gives test a budget with 10 MiB for transfers and 5 MiB for work, and checks that all
// of it is free afterwards.
func bubble(t *testing.T, test func(t *testing.T, b *Budget)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := New(50*mib, slog.New(slog.DiscardHandler))
		test(t, b)
		synctest.Wait()
		if u := b.Usage(); u[0].Bytes != 0 || u[1].Bytes != 0 || b.work.used != 0 || b.transfers.holds.Len()+len(b.work.waiting) != 0 {
			t.Errorf("left over: %+v, and %d bytes of work", u, b.work.used)
		}
	})
}

// stall returns a hold of n bytes that releases itself when it is evicted.
func stall(b *Budget, n int) (h *Hold) {
	h = b.Hold(func() { h.Release() })
	h.Grow(n)
	time.Sleep(time.Millisecond)
	return h
}

func TestStalledHoldsGiveWayOldestFirst(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		running := stall(b, mib)
		defer running.Release()
		running.Run()
		var holds []*Hold
		for range 30 {
			holds = append(holds, stall(b, mib))
			defer holds[len(holds)-1].Release()
		}
		for i, h := range holds {
			if alive := h.Await(); alive != (i >= 19) {
				t.Errorf("hold %d: alive is %t", i, alive)
			}
		}
		if u := b.Usage()[1]; !running.Run() || u.Bytes != 12*mib || u.Dropped != 19 {
			t.Errorf("usage is %+v, or the running hold was evicted", u)
		}
		if holds[19].Grow(mib) || !holds[20].Await() {
			t.Error("the most stalled hold grew at the cost of another")
		}
	})
}

// crowd starts n clients that take size bytes and then stall. They end by themselves.
func crowd(b *Budget, n, size int) {
	for range n {
		go func() {
			evicted := make(chan struct{})
			h := b.Hold(func() { close(evicted) })
			defer h.Release()
			if h.Take(context.Background(), size) {
				select {
				case <-evicted:
				case <-time.After(maxWait):
				}
			}
		}()
	}
	synctest.Wait()
}

func TestPromptClientGetsPastStalledOnes(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		for _, c := range []struct {
			stalled, prompt int
			within          time.Duration
		}{{mib, mib / 16, 0}, {mib, mib, transferGrace}, {mib / 16, mib, transferGrace}, {mib / 16, mib / 16, transferGrace}} {
			crowd(b, 1000, c.stalled)
			for range 3 {
				h := b.Hold(nil)
				began := time.Now()
				if !h.Take(t.Context(), c.prompt) || time.Since(began) > c.within || b.Usage()[1].Bytes > b.transfers.ceiling() {
					t.Errorf("%+v: waited %v, usage %+v", c, time.Since(began), b.Usage()[1])
				}
				h.Release()
				time.Sleep(3 * recheck)
			}
			time.Sleep(2 * maxWait)
		}
	})
}

func TestPromptClientsWaitForEachOther(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		var all sync.WaitGroup
		for range 100 {
			all.Go(func() {
				h := b.Hold(func() {})
				defer h.Release()
				taken := h.Take(t.Context(), mib)
				time.Sleep(transferGrace / 2)
				if !taken || !h.Run() {
					t.Error("a prompt client was dropped")
				}
			})
		}
		all.Wait()
	})
}

func TestTakeEndsWithItsContext(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		others := stall(b, 10*mib)
		began := time.Now()
		defer others.Release()
		others.Run()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if b.Hold(nil).Take(ctx, mib) || time.Since(began) > 2*time.Second {
			t.Errorf("Take succeeded, or took %v", time.Since(began))
		}
	})
}

func TestHoldLargerThanThePoolEvictsNothing(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		other := stall(b, mib)
		h := b.Hold(nil)
		defer other.Release()
		defer h.Release()
		if h.Grow(13*mib) || !other.Await() {
			t.Error("the large hold was allowed, or evicted the other")
		}
	})
}

func TestWorkIsGivenInOrderAndTheLargestWaiterGivesWay(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		first := b.Hold(nil)
		first.Work(t.Context(), mib) // takes all that one request may
		results := make(chan string, 5)
		enqueue := func(ctx context.Context, name string, size int) {
			go func() {
				h := b.Hold(nil)
				defer h.Release()
				if !h.Grow(size) || !h.Work(ctx, size) {
					name = "no " + name
				}
				results <- name
			}()
			synctest.Wait()
		}
		ctx, cancel := context.WithCancel(t.Context())
		enqueue(ctx, "impatient", mib)
		cancel()
		synctest.Wait()
		enqueue(t.Context(), "a", 2*mib)
		enqueue(t.Context(), "large", 9*mib)
		enqueue(t.Context(), "b", 2*mib)
		enqueue(t.Context(), "small", mib/32)
		time.Sleep(time.Second)
		first.Release()
		got := []string{<-results, <-results, <-results, <-results, <-results}
		if want := []string{"no impatient", "no large", "small", "a", "b"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestFloodOfConnectionsSparesAServedOne(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		served := b.Connect(mib, func() { t.Error("the served connection was closed") })
		defer served.Release()
		served.Served(time.Now())
		var closed atomic.Int32
		for range 100 {
			time.Sleep(time.Millisecond)
			release := make(chan func(), 1)
			c := b.Connect(mib, func() { closed.Add(1); (<-release)() })
			release <- c.Release
			defer c.Release()
		}
		synctest.Wait()
		if closed.Load() != 86 {
			t.Errorf("%d connections were closed, want all but the 15 that fit", closed.Load())
		}
	})
}

// blockedWriter is the ResponseWriter of a client that does not read.
type blockedWriter struct {
	http.ResponseWriter
	expired chan struct{}
}

func (w blockedWriter) Write([]byte) (int, error) {
	<-w.expired
	return 0, io.ErrClosedPipe
}

func (w blockedWriter) SetWriteDeadline(time.Time) error {
	close(w.expired)
	return nil
}

func TestClientThatDoesNotReadHoldsNoWorkAndIsEvicted(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		h := b.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			if errors.Is(err, ErrFull) {
				t.Error("a prompt request was refused")
			}
			w.Write(body)
		}), "/upload")
		text := strings.Repeat("x", mib)
		post := func(w http.ResponseWriter) {
			h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/", strings.NewReader(text)))
		}
		for range 20 {
			go post(blockedWriter{httptest.NewRecorder(), make(chan struct{})})
			time.Sleep(time.Second)
		}
		w := httptest.NewRecorder()
		post(w)
		if w.Body.String() != text {
			t.Errorf("the response has %d bytes", w.Body.Len())
		}
		stall(b, 12*mib).Release() // evicts the rest
	})
}
