package httpapi_test

import (
	"errors"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestTransportsShareAPause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node := alone(t, bucket("provider", 100))
		provider := newOtherSide(t, "429 2", "200")
		var workers sync.WaitGroup
		for range 5 {
			transport := &httpapi.Transport{Node: node, Policy: "provider", Base: provider}
			r := request(t, "")
			workers.Go(func() {
				if response, err := transport.RoundTrip(r); err != nil || response.StatusCode != http.StatusOK {
					t.Errorf("got %v, %v", response, err)
				}
			})
			time.Sleep(100 * time.Millisecond)
		}
		workers.Wait()
		if want := slices.Repeat([]time.Duration{2 * time.Second}, 5); !slices.Equal(provider.at[1:], want) {
			t.Errorf("sent at %v, want one call and then %v", provider.at, want)
		}
	})
}

func TestTransportsShareAPauseThroughClients(t *testing.T) {
	t.Parallel()
	api := apiOf(alone(t, bucket("provider", 100)))
	provider := newOtherSide(t, "403 3000")
	send := func() error {
		transport := &httpapi.Transport{Node: clientOf(t, api, client.FailByPolicy), Policy: "provider", Base: provider}
		_, err := transport.RoundTrip(request(t, ""))
		return err
	}
	testkit.Must(t, send())
	if held, ok := errors.AsType[*httpapi.HeldError](send()); !ok || held.Until.IsZero() || len(provider.at) != 1 {
		t.Errorf("got %v after %d calls, want the end of the pause after one", held, len(provider.at))
	}
}
