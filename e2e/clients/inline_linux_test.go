package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	goclient "github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A user is denied by a one-line limit. At a node that has seen none of the requests, one command
// explains that, and one more lets the user in. Two of the three nodes are daemons, and one is embedded.
func TestDeployOneLineLimits(t *testing.T) {
	harness.Deployment(t)
	daemons := harness.StartCluster(t, harness.ClusterOptions{Size: 2}).Nodes
	entrance, admin := daemons[0], daemons[1]
	embedded := joinEmbedded(t, daemons)
	remote := testkit.Value(goclient.New(goclient.Options{Addresses: []string{entrance.HTTP}}))
	t.Cleanup(func() { _ = remote.Close(context.Background()) })
	released := releasedPackages(t)

	// Each rate admits two requests. The shortest periods differ, so that no two applications share a counter.
	for _, c := range []struct {
		name   string
		app    inlineApp
		rate   string
		raised string // replaces the rate that denies
	}{
		{"embedded Go", goInlineApp(embedded), "2/h", "50/h"},
		{"Go client", goInlineApp(remote), "100/m;2/day", "50/day"},
		{"Express", expressInlineApp("../..", entrance), "2/2h;50000/day", "50/2h"},
		{"FastAPI", fastAPIInlineApp("../..", entrance), "50000/day; 2/3h", "50/3h"},
		{"Express with the last release", expressInlineApp(released, entrance), "2/4h", "50/4h"},
		{"FastAPI with the last release", fastAPIInlineApp(released, entrance), "2/5h", "50/5h"},
	} {
		t.Run(c.name, func(t *testing.T) {
			url := c.app(t, c.rate)
			for key, path := range map[string]string{"127.0.0.1": "/by-address", "ana": "/by-user?user=ana"} {
				t.Run(key, func(t *testing.T) {
					t.Parallel()
					testHelpingAUser(limitedUser{t: t, url: url + path, key: key, admin: admin}, c.raised)
				})
			}
		})
	}
}

// joinEmbedded adds a node in this process to the cluster of daemons.
func joinEmbedded(t *testing.T, daemons []*harness.Node) *murmurate.Node {
	t.Helper()
	options := murmurate.Options{Name: "embedded", Gossip: testkit.FreeAddr(t), Peer: testkit.FreeAddr(t), Join: []string{daemons[0].Gossip}}
	embedded, err := murmurate.Start(t.Context(), options)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = embedded.Close(context.Background()) })
	testkit.Eventually(t, "the embedded node to be ready", func() bool { return embedded.Readiness().Ready })
	for _, n := range daemons {
		n.Eventually("see the embedded node", func() bool { return n.Active() == len(daemons)+1 })
	}
	return embedded
}

func testHelpingAUser(u limitedUser, raised string) {
	u.gets(http.StatusOK, http.StatusOK, http.StatusTooManyRequests, http.StatusTooManyRequests)
	name := u.deniedBy(2)

	u.operate("reset", "--policy", name)
	u.awaits(http.StatusOK)
	u.gets(http.StatusOK, http.StatusTooManyRequests)

	u.operate("override", "set", "--policy", name, "--unlimited")
	u.awaits(http.StatusOK)
	u.gets(http.StatusOK, http.StatusOK)

	u.operate("override", "set", "--policy", name, "--blocked")
	u.awaits(http.StatusTooManyRequests)

	u.operate("override", "set", "--policy", name, "--limit", raised)
	if left := u.awaits(http.StatusOK).Get("RateLimit-Remaining"); left != "47" {
		u.t.Errorf("%s leaves %q after three counted requests, want 47", raised, left)
	}
}

// limitedUser calls one route of an inlineApp.
type limitedUser struct {
	t        *testing.T
	url, key string
	admin    *harness.Node // where the operator runs commands
}

func (u limitedUser) visit() (status int, header http.Header) {
	u.t.Helper()
	response, err := harness.Client.Get(u.url)
	testkit.Must(u.t, err)
	defer response.Body.Close()
	return response.StatusCode, response.Header
}

func (u limitedUser) gets(statuses ...int) {
	u.t.Helper()
	for i, want := range statuses {
		if got, header := u.visit(); got != want {
			u.t.Fatalf("request %d of %v has status %d and the headers %v", i+1, statuses, got, header)
		}
	}
}

// awaits repeats the request until an operator's change has reached the application's node.
func (u limitedUser) awaits(want int) (header http.Header) {
	u.t.Helper()
	testkit.Eventually(u.t, fmt.Sprint("status ", want), func() bool {
		var got int
		got, header = u.visit()
		return got == want
	})
	return header
}

// operate runs a command for the user's key, and returns its output.
func (u limitedUser) operate(args ...string) string {
	u.t.Helper()
	args = append(args, u.key, "--server", "http://"+u.admin.HTTP)
	return harness.StdoutOf(u.t, exec.Command(harness.Program(u.t), args...))
}

// deniedBy returns the policy that `murmurate why` lists first. That must be a one-line limit which
// denies the user now, and has done so as often as the user saw.
func (u limitedUser) deniedBy(times int) (name string) {
	u.t.Helper()
	var why struct {
		Policies []struct {
			Policy   string
			Counters *harness.Answer
			Denials  []struct {
				Count  int
				Reason string
			}
		}
	}
	out := u.operate("why", "-o", "json")
	testkit.Must(u.t, json.Unmarshal([]byte(out), &why))
	if len(why.Policies) == 0 {
		u.t.Fatalf("why lists no policy: %s", out)
	}

	first := why.Policies[0]
	denials := 0
	for _, d := range first.Denials {
		if d.Reason == "limit" {
			denials += d.Count
		}
	}
	deniesNow := first.Counters != nil && !first.Counters.Allowed
	if !strings.HasPrefix(first.Policy, "inline:") || !deniesNow || denials != times {
		u.t.Fatalf("why does not begin with a one-line limit and its %d denials: %s", times, out)
	}
	return first.Policy
}
