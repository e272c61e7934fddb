package budget

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pacedClient is a ResponseWriter whose client takes pause to read each write.
type pacedClient struct {
	*httptest.ResponseRecorder
	pause   time.Duration
	expired chan struct{}
}

func newPacedClient(pause time.Duration) *pacedClient {
	return &pacedClient{httptest.NewRecorder(), pause, make(chan struct{})}
}

func (c *pacedClient) Write(p []byte) (int, error) {
	select {
	case <-time.After(c.pause):
		return c.ResponseRecorder.Write(p)
	case <-c.expired:
		return 0, os.ErrDeadlineExceeded
	}
}

func (c *pacedClient) SetWriteDeadline(time.Time) error {
	close(c.expired)
	return nil
}

func sendList(ctx context.Context, b *Budget, w http.ResponseWriter, kind string, build func(io.Writer)) error {
	d := b.Download(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
	defer d.Release()
	return d.Send(kind, d, build)
}

func TestDownloadSendsWhatWasBuilt(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		random := rand.NewChaCha8([32]byte{})
		for _, size := range []int{0, 1, Small + 1, ProgressBytes, 3*ProgressBytes + 1, 14 * mib} { // the last exceeds the transfers
			text := make([]byte, size)
			_, _ = random.Read(text)
			client := newPacedClient(time.Millisecond)
			err := sendList(t.Context(), b, client, "list", func(body io.Writer) {
				for rest := bytes.NewBuffer(text); rest.Len() > 0; {
					_, _ = body.Write(rest.Next(int(random.Uint64() % (2 * ProgressBytes))))
				}
			})
			if err != nil || !bytes.Equal(client.Body.Bytes(), text) {
				t.Errorf("%d of %d bytes have arrived: %v", client.Body.Len(), size, err)
			}
		}
	})
}

func TestStalledDownloadsGiveWayToOneThatIsRead(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		const stalled = 30
		text := make([]byte, 2*mib)
		build := func(body io.Writer) {
			if used := b.Usage()[1].Bytes; used > b.transfers.ceiling() {
				t.Errorf("the transfers have %d bytes", used)
			}
			_, _ = body.Write(text)
		}
		var all sync.WaitGroup
		var evicted atomic.Int32
		all.Go(func() {
			if err := sendList(t.Context(), b, newPacedClient(transferGrace/2), "list", build); err != nil {
				t.Errorf("the slow reader: %v", err)
			}
		})
		synctest.Wait()
		for range stalled {
			all.Go(func() {
				if errors.Is(sendList(t.Context(), b, newPacedClient(time.Hour), "list", build), ErrFull) {
					evicted.Add(1)
				}
			})
		}
		synctest.Wait()
		began := time.Now()
		if err := sendList(t.Context(), b, newPacedClient(0), "list", build); err != nil || time.Since(began) > maxWait {
			t.Errorf("the prompt reader took %v: %v", time.Since(began), err)
		}
		all.Wait()
		if evicted.Load() < stalled-5 {
			t.Errorf("only %d downloads were evicted", evicted.Load())
		}
	})
}

func TestOnlyBuildsOfOneKindWaitForEachOther(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		var all sync.WaitGroup
		var started atomic.Int32
		hang := func(io.Writer) {
			started.Add(1)
			time.Sleep(time.Minute)
		}
		ctx, cancel := context.WithCancel(t.Context())
		for _, kind := range []string{"a", "a", "a", "a", "b", "", "", ""} {
			all.Go(func() { _ = sendList(ctx, b, httptest.NewRecorder(), kind, hang) })
		}
		synctest.Wait()
		cancel()
		all.Wait()
		if got := started.Load(); got != minBuilds+4 {
			t.Errorf("%d builds have started", got)
		}
	})
}

func TestReservationsAreBounded(t *testing.T) {
	bubble(t, func(t *testing.T, b *Budget) {
		for range 20 {
			d := b.Download(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil))
			defer d.Release()
			if errors.Is(d.Reserve(), ErrFull) {
				return
			}
		}
		t.Error("20 MiB were reserved")
	})
}
