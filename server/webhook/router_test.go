package webhook

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/murmurate/murmurate/internal/testkit"
)

// hosts passes each request to the receiver of its host.
type hosts map[string]*receiver

func (h hosts) RoundTrip(r *http.Request) (*http.Response, error) { return h[r.URL.Host].RoundTrip(r) }

func endpointAt(host string) Endpoint {
	return Endpoint{URL: "http://" + host + "/", SigningKey: testEndpoint.SigningKey}
}

// teams has a shared webhook, and one for the policy shop.
type teams struct {
	t            *testing.T
	dir          string
	shared, shop *receiver
	sent         int
}

func withTeams(t *testing.T, test func(t *testing.T, c *teams)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		test(t, &teams{t: t, dir: t.TempDir(), shared: &receiver{t: t, handler: status(200)}, shop: &receiver{t: t, handler: status(200)}})
	})
}

var (
	shopHasOwn    = Endpoints{Shared: endpointAt("shared"), Policies: map[string]Endpoint{"shop": endpointAt("shop"), "blog": {}}}
	shopShares    = Endpoints{Shared: endpointAt("shared"), Policies: map[string]Endpoint{"shop": {}, "blog": {}}}
	shopIsRemoved = Endpoints{Shared: endpointAt("shared"), Policies: map[string]Endpoint{"blog": {}}}
)

func (c *teams) start(e Endpoints) *Router {
	r := NewRouter(Options{DataDir: c.dir, Transport: hosts{"shared": c.shared, "shop": c.shop}, Logger: c.shared.log.Logger()}, e)
	r.Start()
	return r
}

func (c *teams) send(r *Router, policyName string) {
	c.sent++
	e := event(c.sent)
	e.Policy = policyName
	to, _ := r.WebhookOf(policyName)
	to.Threshold(e)
	synctest.Wait()
}

// want compares how many events each webhook has accepted.
func (c *teams) want(shared, shop int) {
	c.t.Helper()
	_, atShared := c.shared.seen()
	_, atShop := c.shop.seen()
	if len(atShared) != shared || len(atShop) != shop {
		c.t.Errorf("the shared webhook has %q, and the shop's %q; want %d and %d", atShared, atShop, shared, shop)
	}
}

func TestAWebhookThatIsGoneDelaysNoOther(t *testing.T) {
	withTeams(t, func(t *testing.T, c *teams) {
		r := c.start(shopHasOwn)
		c.shop.answer(status(http.StatusGone))
		c.send(r, "shop")
		c.send(r, "blog")
		c.want(1, 0)
		testkit.Must(t, r.Close(t.Context()))

		c.shop.answer(status(200))
		r = c.start(shopHasOwn)
		c.want(1, 1)
		testkit.Must(t, r.Close(t.Context()))
	})
}

func TestEventsOfAnOwnWebhookNeverReachTheSharedOne(t *testing.T) {
	withTeams(t, func(t *testing.T, c *teams) {
		r := c.start(shopShares)
		c.shop.answer(status(500))
		r.Configure(shopHasOwn)
		c.send(r, "shop")
		r.Configure(shopIsRemoved)
		c.send(r, "shop") // of a call that began before the reload
		r.Configure(shopShares)
		c.want(0, 0)
		c.send(r, "shop")
		c.want(1, 0)

		r.Configure(shopHasOwn)
		c.send(r, "shop")
		testkit.Must(t, r.Close(t.Context()))
		r = c.start(shopShares)
		testkit.Must(t, r.Close(t.Context()))
		c.want(1, 0)
		if left := testkit.Value(os.ReadDir(c.dir)); len(left) > 0 || !strings.Contains(c.shared.log.String(), "no longer has a webhook") {
			t.Errorf("files: %v, log: %s", left, &c.shared.log)
		}
	})
}
