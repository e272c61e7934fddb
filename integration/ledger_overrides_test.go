package integration

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/testcluster"
)

// overrideChange is the path of a request, and the fields of its body apart from the target.
type overrideChange struct{ path, fields string }

func (o overrideChange) request(ctx context.Context, key string) *http.Request {
	body := `{"policy":"credits","key":"` + key + `"` + o.fields + `}`
	r := testkit.Value(http.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1/v1/overrides/"+o.path, strings.NewReader(body)))
	r.Header.Set("Content-Type", "application/json")
	return r
}

func overridesAPI(n *testcluster.Node) http.Handler {
	return httpapi.New(httpapi.Options{Node: n.Node, Overrides: n.Node, OpenAdmin: true}).Handler()
}

func (o overrideChange) sendTo(t *testing.T, n *testcluster.Node, key string) {
	w := httptest.NewRecorder()
	overridesAPI(n).ServeHTTP(w, o.request(t.Context(), key))
	foundNothing := o.path == "remove" && w.Code == http.StatusNotFound
	if w.Code != http.StatusOK && !foundNothing {
		t.Fatalf("%s: %d %s", key, w.Code, w.Body)
	}
}

// overrideConflicts has, by key, two changes and the note of the override that must result.
var overrideConflicts = func() map[string]overrideConflict {
	const layer = `,"layer":true,"expires_in":"1h"`
	earlier := overrideChange{"set", `,"blocked":true,"note":"earlier"`}
	later := overrideChange{"set", `,"unlimited":true,"note":"later"`}
	earlierLayer := overrideChange{"set", earlier.fields + layer}
	laterLayer := overrideChange{"set", later.fields + layer}
	remove := overrideChange{"remove", ""}
	removeLayer := overrideChange{"remove", `,"layer":true`}
	return map[string]overrideConflict{
		"set-set":       {earlier, later, "later"},
		"set-layer":     {earlier, laterLayer, "later"},
		"set-remove":    {earlier, remove, ""},
		"layer-set":     {earlierLayer, later, "later"},
		"layer-layer":   {earlierLayer, laterLayer, "later"},
		"layer-remove":  {earlierLayer, remove, ""},
		"layer-unlayer": {earlierLayer, removeLayer, ""},
		"remove-set":    {remove, later, "later"},
		"unlayer-layer": {removeLayer, laterLayer, "later"},
	}
}()

type overrideConflict struct {
	earlier, later overrideChange
	want           string
}

// overtake makes the later changes, lets the earlier ones arrive, and checks the outcome.
func (c *planCluster) overtake(resume func()) {
	for key, conflict := range overrideConflicts {
		conflict.later.sendTo(c.t, c.first(), key)
	}
	time.Sleep(time.Second)
	resume()
	time.Sleep(5 * time.Second)
	for key, conflict := range overrideConflicts {
		for _, n := range c.Nodes() {
			o, _, err := n.Override("credits", key)
			testkit.Must(c.t, err)
			if o.Override.Note != conflict.want {
				c.t.Errorf("%s: %s has %q, want %q", key, n.Name(), o.Override.Note, conflict.want)
			}
		}
	}
}

func TestOverrideThatTimedOutAtAStalledNodeIsNotApplied(t *testing.T) {
	runPlans(t, 3, billingPolicies, func(t *testing.T, c *planCluster) {
		host := memnet.New(1).Host(netip.MustParseAddr("127.0.0.1"))
		listener := testkit.Value(host.Listen(80))
		client := http.Client{Timeout: time.Second, Transport: &http.Transport{DialContext: host.DialContext}}
		for key, conflict := range overrideConflicts {
			_, err := client.Do(conflict.earlier.request(t.Context(), key))
			wantValue(t, "timed out", err != nil, true)
		}
		server := httpapi.NewServer(overridesAPI(c.Node("n3")), logTo(io.Discard))
		defer server.Close()
		c.overtake(func() { go server.Serve(listener) })
	})
}

func TestOverrideThatSpreadsLateYieldsToALaterChange(t *testing.T) {
	testkit.FullOnly(t)
	runPlans(t, 3, billingPolicies, func(t *testing.T, c *planCluster) {
		c.Cut([]string{"n3"}, []string{"n1", "n2"})
		for key, conflict := range overrideConflicts {
			conflict.earlier.sendTo(t, c.Node("n3"), key)
		}
		time.Sleep(time.Second)
		c.overtake(c.Heal)
	})
}
