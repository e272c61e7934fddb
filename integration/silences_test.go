package integration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// The derived names of one route, before and after a deploy.
const (
	nameBefore = "POST-login-0123456789"
	nameAfter  = "POST-login-abcdef0123"
)

// deploys is a cluster on virtual time, in which the limit nameBefore has an override.
type deploys struct {
	*testcluster.Cluster
	t *testing.T
}

func runDeploys(t *testing.T, name string, nodes int, test func(d deploys)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			d := deploys{testcluster.New(t, testcluster.Options{Disks: true}), t}
			for i := range nodes {
				d.Start(fmt.Sprint("n", i+1), testcluster.NodeOptions{})
			}
			d.Await(10*time.Second, "agreement", d.Agree)
			testkit.Value(d.Node("n1").SetOverride(policy.InlinePrefix+nameBefore, "203.0.113.9", policy.Override{Blocked: true}, 0))
			test(d)
		})
	})
}

// check sends one check of each name to a node, and lets the pause pass.
func (d deploys) check(node string, pause time.Duration, names ...string) {
	for _, name := range names {
		limit := limiter.Limit{Name: name, Algorithm: limiter.SlidingLog, Count: 5, Period: time.Minute}
		testkit.Value(d.Node(node).Check(d.t.Context(), policy.Request{Key: "ana", Isolated: true, Limit: &limit}))
	}
	time.Sleep(pause)
}

// wantNote checks what the doctor at n1 says about overrides. An empty text means nothing.
func (d deploys) wantNote(want string) {
	d.t.Helper()
	findings := d.Node("n1").Doctor(d.t.Context()).Findings
	findings = slices.DeleteFunc(findings, func(f doctor.Finding) bool { return f.Check != "overrides" })
	isWanted := len(findings) == 1 && findings[0].Level == doctor.Note && strings.Contains(findings[0].Problem, want)
	if want == "" {
		isWanted = len(findings) == 0
	}
	if !isWanted {
		d.t.Errorf("the doctor finds %+v, want %q", findings, want)
	}
}

// listOverrides returns the response of GET /v1/overrides at n1.
func (d deploys) listOverrides() string {
	const token = "the-operators-admin-token"
	node := d.Node("n1").Node
	request := httptest.NewRequest(http.MethodGet, "/v1/overrides", nil)
	request.Header.Set("Authorization", "Bearer "+token)
	response := httptest.NewRecorder()
	httpapi.New(httpapi.Options{Node: node, Overrides: node, Tokens: []string{token}}).Handler().ServeHTTP(response, request)
	return response.Body.String()
}

func TestDoctorFindsOverridesWhoseLimitGetsNoChecks(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const renamed = "inline:" + nameAfter + " gets checks"
	runDeploys(t, "a deploy renames the limit", 2, func(d deploys) {
		d.check("n2", 5*time.Second, nameBefore)
		d.check("n2", 30*time.Second, nameAfter)
		d.wantNote("")
		d.check("n2", time.Minute, nameAfter)
		d.wantNote(renamed)
		if list := d.listOverrides(); !strings.Contains(list, `"abandoned":true`) || !strings.Contains(list, renamed) {
			d.t.Errorf("the list is %s", list)
		}
		d.check("n2", 0, nameBefore) // it is rolled back
		d.wantNote("")
	})
	runDeploys(t, "the deploy replaces the nodes too", 1, func(d deploys) {
		d.check("n1", time.Second, nameBefore)
		d.Stop("n1")
		d.Restart("n1")
		d.check("n1", 30*time.Second, "shop-POST-login.d5bc1558d8")
		d.wantNote("")
		time.Sleep(35 * time.Second)
		d.wantNote("shop-POST-login.d5bc1558d8 gets checks")
	})
	runDeploys(t, "another service has the same words as the new name", 1, func(d deploys) {
		d.check("n1", 90*time.Second, "POST-login-aaaaaaaaaa", nameAfter)
		d.wantNote("has had no check")
		if list := d.listOverrides(); strings.Contains(list, "new name") {
			d.t.Errorf("the list guesses which service it is: %s", list)
		}
	})
	runDeploys(t, "a quiet route", 1, func(d deploys) {
		d.check("n1", 50*time.Minute, nameBefore)
		d.wantNote("")
		d.check("n1", 90*time.Minute, nameBefore)
		d.wantNote("")
		time.Sleep(15 * time.Minute)
		d.wantNote("no check for 10")
	})
	runDeploys(t, "another service has the same route", 1, func(d deploys) {
		for range 40 {
			d.check("n1", 30*time.Second, nameBefore)
			d.check("n1", 0, nameAfter)
		}
		d.check("n1", 5*time.Minute, nameAfter)
		d.wantNote("")
	})
	runDeploys(t, "before the first request, and after a restart", 1, func(d deploys) {
		time.Sleep(59 * time.Minute)
		d.wantNote("")
		time.Sleep(2 * time.Minute)
		d.wantNote("no check for 6")
		d.Stop("n1")
		d.Restart("n1")
		time.Sleep(time.Minute)
		d.wantNote("")
	})
	runDeploys(t, "a member does not answer", 3, func(d deploys) {
		d.check("n1", 5*time.Second, nameBefore)
		d.check("n1", 90*time.Second, nameAfter)
		d.wantNote(renamed)
		d.Kill("n3")
		d.wantNote("")
	})
	runDeploys(t, "the list is full", 1, func(d deploys) {
		invented := 0
		flood := func(names int) {
			for range names {
				invented++
				d.check("n1", 0, fmt.Sprint("invented-", invented))
			}
		}
		d.check("n1", 0, nameAfter)
		flood(1000)
		for range 4 {
			d.check("n1", 0, nameBefore)
			flood(1100)
			time.Sleep(30 * time.Second)
		}
		listed := d.Node("n1").InlinePolicies(d.t.Context())
		if slices.ContainsFunc(listed, func(p policy.Inline) bool { return p.Name == policy.InlinePrefix+nameBefore }) {
			d.t.Fatal("the flood has not pushed the name out")
		}
		d.wantNote("")
	})
}
