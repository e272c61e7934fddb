package remote

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/testkit"
)

// meterFunc is a Meter that reports the delay that it returns.
type meterFunc func() time.Duration

func (f meterFunc) Probe(time.Duration) overload.Load { return overload.Load{Delay: f()} }

func TestTimeoutAllowsForTheSchedulingDelay(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, row := range map[string]struct {
		delays []time.Duration // of the probes; the last one stays
		parts  int
		want   time.Duration
	}{
		"idle":                  {[]time.Duration{0}, 1, 1000 * ms},
		"busy":                  {[]time.Duration{150 * ms}, 1, 2200 * ms},
		"busier":                {[]time.Duration{150 * ms, 300 * ms}, 1, 3400 * ms},
		"idle again":            {[]time.Duration{150 * ms, 0}, 1, 2200 * ms},
		"one of three attempts": {[]time.Duration{150 * ms}, 3, 1400 * ms},
		"starved":               {[]time.Duration{time.Hour}, 1, 1000*ms + overload.MaxSlack},
	} {
		synctest.Test(t, func(t *testing.T) {
			probes := 0
			p := &Pool{options: Options{Meter: meterFunc(func() time.Duration {
				probes++
				return row.delays[min(probes, len(row.delays))-1]
			})}}

			began := time.Now()
			expired := make(chan struct{})
			timer := p.afterTimeout(time.Second, row.parts, func() { close(expired) })
			<-expired
			if took := time.Since(began); took != row.want || timer.stop() {
				t.Errorf("%s: expired after %v, want %v, and that it cannot be stopped then", name, took, row.want)
			}
		})
	}
}

func TestTimeoutCanBeStoppedInItsSlack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := &Pool{options: Options{Meter: meterFunc(func() time.Duration { return time.Second })}}
		timer := p.afterTimeout(time.Second, 1, func() { t.Error("a stopped timeout has expired") })
		time.Sleep(2 * time.Second)
		if !timer.stop() {
			t.Error("the timeout could not be stopped")
		}
		time.Sleep(time.Minute)
	})
}

func TestBusyProcessWaitsForALateResponse(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{0, overload.MaxDelay} {
		timedOut, timeOut := context.WithCancel(t.Context())
		server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-timedOut.Done() }))
		p := New(Options{
			URLs: []*url.URL{testkit.Value(url.Parse(server.URL))}, Timeout: 10 * time.Millisecond, Probe: post, Logger: slog.New(slog.DiscardHandler),
			Meter: meterFunc(func() time.Duration {
				if delay > 0 {
					timeOut()
				}
				return delay
			}),
		})

		_, err := p.Do(t.Context(), post())
		if wantTimeout := delay == 0; errors.Is(err, errTimeout) != wantTimeout || (err != nil && !wantTimeout) {
			t.Errorf("with a delay of %v: got error %v, want a timeout: %v", delay, err, wantTimeout)
		}
		timeOut()
		p.Close()
		server.Close()
	}
}
