package configdiff

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

var stepInRefusal = regexp.MustCompile("`start_over: ([^`]+)` in policy ([^ ]+)")

// withSteps writes into a file what the refusal says, if err is one. The file has its policies' names as JSON.
func withSteps(file string, err error) string {
	for _, match := range stepInRefusal.FindAllStringSubmatch(fmt.Sprint(err), -1) {
		name := fmt.Sprintf(`"name":%q,`, match[2])
		file = strings.Replace(file, name, fmt.Sprintf(`%s"start_over":%q,`, name, match[1]), 1)
	}
	return file
}

// unprotected returns a file with the given http settings, and a quota of 1 with the given key.
func unprotected(httpSettings, key string) string {
	return fmt.Sprintf(`http: {%s}
policies: [{"name":"plan", key: [%s], limits: [{algorithm: quota, rate: 1/lifetime}]}]`, httpSettings, key)
}

// joinAsClient starts a node that holds no counts in the cluster of n, and returns the error that stops it.
func (n *node) joinAsClient(text string) error {
	member := &node{t: n.t, dir: n.t.TempDir(), flags: map[string]any{
		"http.listen": "127.0.0.1:0", "cluster.gossip": "127.0.0.1:0", "cluster.peer": "127.0.0.1:0", "http.auth_tokens": []string{adminToken},
		"cluster.role": "client", "cluster.insecure": true, "cluster.join": []string{n.server.Node().GossipAddr().String()},
	}}
	if err := member.restart(text); err != nil {
		return err
	}

	// On a busy machine, it may meet n only after its start.
	defer member.stop()
	select {
	case err := <-member.server.Failed():
		return err
	case <-time.After(time.Minute):
		return nil
	}
}

// The settings are those that docs/reference/policies.md#reloading calls certain. A start with another identity key has its own tests.
func TestNoSettingReadmitsASpentQuota(t *testing.T) {
	t.Parallel()
	ipv4 := client{name: "ana", address: "203.0.113.9", issuer: "login"}
	for name, c := range map[string]struct {
		before, after string
		client        client
	}{
		"issuer moves into the list":   {unprotected(mainIssuer, "jwt:sub"), unprotected(listedIssuer, "jwt:sub"), ana},
		"issuer moves out of the list": {unprotected(listedIssuer, "jwt:sub | ip"), unprotected(mainIssuer, "jwt:sub | ip"), ana},
		"shared_subjects is added":     {unprotected(listedIssuer, "jwt:sub"), unprotected(sharedIssuer, "jwt:sub"), ana},
		"ipv6_prefix":                  {unprotected(behindProxy, "ip"), unprotected(behindProxy+", ipv6_prefix: 48", "ip"), ana},
		"ipv4_prefix":                  {unprotected(behindProxy, "ip/56"), unprotected(behindProxy+", ipv4_prefix: 24", "ip/56"), ipv4},
		"lengths in the key":           {unprotected(behindProxy+", ipv6_prefix: 48", "ip"), unprotected(behindProxy+", ipv6_prefix: 48", "ip/32/64"), ana},
		"prefix and key":               {unprotected(behindProxy, "ip"), unprotected(behindProxy+", ipv6_prefix: 48", "ip, host"), ana},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startNode(t, c.before)
			if !c.client.spend(n, "api") {
				t.Fatal("the quota is not spent")
			}
			step := diff.HowToStartOver(n.diff(c.after).Losses)
			wantRefusal := func(what string, err error) {
				t.Helper()
				if !errors.Is(err, policy.ErrNewCounter) || step == "" || !strings.Contains(err.Error(), step) {
					t.Fatalf("%s returns %v, want a refusal with %q", what, err, step)
				}
			}
			wantStatus := func(when string, want int) {
				t.Helper()
				if status := c.client.ask(n, "api"); status != want {
					t.Fatalf("status %d %s, want %d", status, when, want)
				}
			}

			wantRefusal("the start of a node without counts", n.joinAsClient(c.after))
			wantRefusal("the reload", n.reload(c.after))
			wantStatus("after the reload", http.StatusForbidden)
			err := n.restart(c.after)
			wantRefusal("the restart", err)

			meant := withSteps(c.after, err)
			testkit.Must(t, n.restart(c.before))
			if diff := n.diff(meant); diff.LosesDurableCounts() {
				t.Errorf("the comparison objects to the step: %+v", diff)
			}
			testkit.Must(t, n.restart(meant))
			wantStatus("with the step", http.StatusOK)
			testkit.Must(t, n.restart(c.before))
			wantStatus("after going back", http.StatusForbidden)

			// The same step serves a reload, and the restart that applies the rest.
			testkit.Must(t, n.reload(meant), n.restart(meant))
		})
	}
}

func TestFormerLengthsInTheKeyKeepTheCounts(t *testing.T) {
	t.Parallel()
	n := startNode(t, unprotected(behindProxy+", ipv6_prefix: 48", "ip"))
	if !ana.spend(n, "api") {
		t.Fatal("the quota is not spent")
	}
	if err := n.restart(unprotected(behindProxy, "ip")); err == nil || !strings.Contains(err.Error(), "as in ip/32/48") {
		t.Fatalf("the start returns %v", err)
	}
	testkit.Must(t, n.restart(unprotected(behindProxy, "ip/32/48")))
	if status := ana.ask(n, "api"); status != http.StatusForbidden {
		t.Errorf("status %d", status)
	}
}
