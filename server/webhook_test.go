package server

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func TestWebhookFollowsRestartsAndReloads(t *testing.T) {
	t.Parallel()
	secret := func(letter string) string {
		return "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat(letter, 32)))
	}
	var received, called testkit.Log
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if testkit.Value(standardwebhooks.NewWebhook(secret("b"))).Verify(body, r.Header) != nil {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(&received, "%s\n", body)
	}))
	defer receiver.Close()
	const text = `
webhook: {url: %q, secret: %q, include_keys: %t}
policies: [{name: p, limits: [{algorithm: quota, rate: 2/lifetime, notify_at: [50%%, 100%%]}]}]
`
	o := testOptions(t, fmt.Sprintf(text, receiver.URL, secret("a"), false))
	o.Settings["node.data_dir"] = t.TempDir()
	o.OnThreshold = func(e policy.ThresholdEvent) { fmt.Fprintf(&called, "%d%s ", e.Threshold, e.Key) }
	s := startWith(t, o)
	testkit.Value(s.Node().Allow(t.Context(), "p", "acme"))
	testkit.Must(t, s.Close())

	s = startWith(t, o)
	testkit.Must(t, os.WriteFile(o.File, fmt.Appendf(nil, text, receiver.URL, secret("b"), true), 0o600), s.Reload(t.Context(), "test"))
	testkit.Value(s.Node().Allow(t.Context(), "p", "acme"))
	testkit.Eventually(t, "both events", func() bool { return received.Contains(`"threshold":50`) && received.Contains(`"threshold":100`) })
	testkit.Must(t, s.Close())
	if with := received.Lines(`"key":"acme"`); len(with) != 1 || !strings.Contains(with[0], `"threshold":100`) || called.String() != "50 100 " {
		t.Errorf("the webhook got %s, and the callback %q", &received, &called)
	}
}

func TestWebhookSecretRotates(t *testing.T) {
	t.Parallel()
	oldSecret := "whsec_" + base64.StdEncoding.EncodeToString([]byte("the secret before the rotation"))
	newSecret := "whsec_" + base64.StdEncoding.EncodeToString([]byte("the secret after the rotation"))
	var received testkit.Log
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		verifies := func(secret string) bool {
			return testkit.Value(standardwebhooks.NewWebhook(secret)).Verify(body, r.Header) == nil
		}
		signatures := strings.Split(r.Header.Get("Webhook-Signature"), " ")
		fmt.Fprintf(&received, "signatures=%d old=%t new=%t\n", len(signatures), verifies(oldSecret), verifies(newSecret))
	}))
	defer receiver.Close()
	const text = `
webhook: {url: %q, secret: %q, secondary_secret: %q}
policies: [{name: p, limits: [{algorithm: quota, rate: 1/lifetime, notify_at: [100%%]}]}]
`
	o := testOptions(t, fmt.Sprintf(text, receiver.URL, oldSecret, ""))
	o.Settings["node.data_dir"] = t.TempDir()
	s := startWith(t, o)
	for i, step := range []struct{ secret, secondary, want string }{
		{oldSecret, "", "signatures=1 old=true new=false"},
		{newSecret, oldSecret, "signatures=2 old=true new=true"},
		{newSecret, "", "signatures=1 old=false new=true"},
	} {
		testkit.Must(t, os.WriteFile(o.File, fmt.Appendf(nil, text, receiver.URL, step.secret, step.secondary), 0o600))
		testkit.Must(t, s.Reload(t.Context(), "test"))
		testkit.Value(s.Node().Allow(t.Context(), "p", fmt.Sprint("customer-", i)))
		testkit.Eventually(t, step.want, func() bool { return received.Contains(step.want) })
	}
}

func TestEachPolicyUsesItsOwnWebhook(t *testing.T) {
	t.Parallel()
	secrets := map[string]string{
		"/shared": "whsec_" + base64.StdEncoding.EncodeToString([]byte("the secret of the shared webhook")),
		"/shop":   "whsec_" + base64.StdEncoding.EncodeToString([]byte("the secret of the shop's webhook")),
	}
	var received testkit.Log
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var event struct{ Data struct{ Policy, Key string } }
		err := errors.Join(json.Unmarshal(body, &event), testkit.Value(standardwebhooks.NewWebhook(secrets[r.URL.Path])).Verify(body, r.Header))
		fmt.Fprintf(&received, "%s %s key=%q %v\n", r.URL.Path, event.Data.Policy, event.Data.Key, err)
	}))
	defer receiver.Close()
	const text = `
webhook: {url: "%[1]s/shared", secret: %[2]q, include_keys: true}
policies:
  - {name: blog, limits: &quota [{algorithm: quota, rate: 1/lifetime, notify_at: [100%%]}]}
  - {name: shop, limits: *quota, %[3]s}
  - {name: till, limits: [{algorithm: fixed_window, rate: 1/day, notify_at: [100%%]}], %[3]s}
`
	own := fmt.Sprintf(`webhook: {url: "%s/shop", secret: %q}`, receiver.URL, secrets["/shop"])
	o := testOptions(t, fmt.Sprintf(text, receiver.URL, secrets["/shared"], own))
	o.Settings["node.data_dir"] = t.TempDir()
	var log testkit.Log
	o.Logger = log.Logger()
	s := startWith(t, o)
	want := func(policyName, key, line string) {
		t.Helper()
		testkit.Value(s.Node().Allow(t.Context(), policyName, key))
		testkit.Eventually(t, line, func() bool { return received.Contains(line) })
	}
	want("blog", "ana", `/shared blog key="ana" <nil>`)
	want("shop", "bob", `/shop shop key="" <nil>`)
	want("till", "bob", `/shop till key="" <nil>`)

	testkit.Must(t, os.WriteFile(o.File, fmt.Appendf(nil, text, receiver.URL, secrets["/shared"], "shadow: false"), 0o600), s.Reload(t.Context(), "test"))
	want("shop", "eve", `/shared shop key="eve" <nil>`)
	testkit.Must(t, s.Close())
	if len(received.Lines("key=")) != 4 || len(log.Lines("webhook")) != 2 || log.Contains("whsec_") {
		t.Errorf("received:\n%s\nlog:\n%s", &received, &log)
	}

	// A private node may load the production file.
	testkit.Must(t, os.WriteFile(o.File, fmt.Appendf(nil, text, receiver.URL, secrets["/shared"], own), 0o600))
	s, err := Start(WithoutWebhooks(t.Context()), o)
	testkit.Must(t, err)
	testkit.Value(s.Node().Allow(t.Context(), "shop", "ian"))
	testkit.Must(t, s.Close()) // which delivers what is queued
	if len(received.Lines("key=")) != 4 {
		t.Errorf("received:\n%s", &received)
	}
}
