package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/observe/dashboard"
	"github.com/murmurate/murmurate/policy"
)

func TestDemoKillsAndRestartsANode(t *testing.T) {
	t.Parallel()
	ctx, end := context.WithCancel(t.Context())
	c := new(demoCluster)
	defer c.close()
	defer end()
	for range 2 {
		if err := c.add(ctx, anyPort); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.settle(ctx); err != nil {
		t.Fatal(err)
	}
	c.addControls(ctx)

	ask := func(node int, method, path string, want int) string {
		t.Helper()
		r, _ := http.NewRequestWithContext(ctx, method, c.members[node].url()+"/ui/api/"+path, nil)
		r.Close = true
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		if response.StatusCode != want {
			t.Fatalf("%s %s: status %d, want %d: %s", method, path, response.StatusCode, want, body)
		}
		return string(body)
	}
	awaitEvent := func(message string) {
		t.Helper()
		for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(100 * time.Millisecond) {
			var r dashboard.Report
			if err := json.Unmarshal([]byte(ask(0, "GET", "activity", 200)), &r); err != nil || !r.Demo {
				t.Fatalf("demo: %v, %v", r.Demo, err)
			}
			if events := fmt.Sprint(r.Events); strings.Contains(events, "left") || time.Now().After(deadline) {
				t.Fatalf("waiting for %q: %s", message, events)
			} else if strings.Contains(events, message) {
				return
			}
		}
	}

	ask(1, "POST", "demo/demo-1/kill", 409)
	ask(1, "POST", "demo/demo-2/kill", 409)
	ask(0, "POST", "demo/demo-9/kill", 404)
	ask(0, "GET", "demo/demo-2/kill", 404)
	awaitEvent("demo-2 joined")
	for range 2 {
		if got := ask(0, "POST", "demo/demo-2/kill", 200); !strings.Contains(got, `{"name":"demo-2","running":false,"killable":true}`) {
			t.Errorf("after the kill: %s", got)
		}
	}
	awaitEvent("demo-2 is down")
	if !c.second().Members[1].Killed {
		t.Error("the table does not show the kill")
	}
	ask(0, "POST", "demo/demo-2/restart", 200)
	awaitEvent("demo-2 restarted")
	if got := ask(1, "GET", "demo", 200); strings.Contains(got, `"running":false`) {
		t.Errorf("after the restart: %s", got)
	}
}

func TestDemoTrafficMatchesItsPolicies(t *testing.T) {
	t.Parallel()
	set, err := demoPolicies(false)
	if err != nil {
		t.Fatal(err)
	}
	used := make(map[string]bool)
	for at := time.Duration(0); at < 5*time.Minute; at += 100 * time.Millisecond {
		for _, r := range sampleRequests(at) {
			if applied, err := set.Apply(nil, &r, policy.MatchOptions{}); err != nil || len(applied) != 1 {
				t.Fatalf("%+v: %d policies apply: %v", r, len(applied), err)
			}
			if r.Limit == nil {
				used[r.Policy] = true
			}
		}
	}
	if len(used) != len(set.Names())-1 || used[policy.Default().Name] {
		t.Errorf("the traffic uses %v", used)
	}
}
