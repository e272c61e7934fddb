package cluster_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// handWired is node "a", built from the released constructors. Its View is a literal
// in which "b" owns every key.
type handWired struct {
	view   *cluster.View
	owner  *cluster.Owner
	router *cluster.Router
	share  *cluster.Share
}

func wireByHand(t *testing.T) *handWired {
	t.Helper()
	r, err := ring.Build([]string{"b"})
	if err != nil {
		t.Fatal(err)
	}
	n := &handWired{view: &cluster.View{Self: "a", Role: cluster.RoleOwner, Ring: r, Epoch: 1}}
	clock := cluster.NewClock()
	view := func() *cluster.View { return n.view }
	table := limiter.NewTable(limiter.TableOptions{Partitions: ring.Partitions, Closed: true})
	custody := cluster.NewCustody(cluster.CustodyOptions{Table: table, Clock: clock})
	t.Cleanup(custody.Close)
	custody.Follow(n.view)
	n.share = cluster.NewShare(limiter.NewTable(limiter.TableOptions{}), clock, view)
	n.owner = cluster.NewOwner(cluster.OwnerOptions{Table: table, Clock: clock, Custody: custody, Share: n.share})
	n.router = cluster.NewRouter(cluster.RouterOptions{View: view, Owner: n.owner, Deadline: 50 * time.Millisecond})
	return n
}

func takeOne() (*limiter.Call, []limiter.Result) {
	limit := limiter.PerMinute(12)
	return &limiter.Call{Charges: []limiter.Charge{{Limit: &limit, Tag: limit.Tag(), Cost: 1}}}, make([]limiter.Result, 1)
}

// The internal packages have error types of their own, which callers cannot name.
func TestErrorsHaveTheReleasedTypes(t *testing.T) {
	t.Parallel()
	n := wireByHand(t)
	call, results := takeOne()
	_, err := n.owner.Do(call, results)
	if e, ok := errors.AsType[*cluster.ElsewhereError](err); !ok || e.Holder != "b" {
		t.Errorf("Owner.Do: %#v", err)
	}
	wantUnreachable := func(method string, err error) {
		t.Helper()
		e, ok := errors.AsType[*cluster.UnreachableError](err)
		if !ok || e.Member != "b" || !errors.Is(err, cluster.ErrUnreachable) || !errors.Is(err, cluster.ErrNoSession) {
			t.Errorf("%s: %#v", method, err)
		}
	}
	wantUnreachable("Do", n.router.Do(t.Context(), call, results))

	jobs := []limiter.Job{{Call: call, Results: results}}
	n.router.DoEach(t.Context(), jobs)
	wantUnreachable("DoEach", jobs[0].Err)

	var seen error
	asks := []cluster.Ask{{Call: call, Results: results}}
	n.router.DoAll(t.Context(), asks, func(i int) { seen = asks[i].Err })
	wantUnreachable("DoAll's failure mode", seen)
}

// The router must recognize the released ElsewhereError as a redirect.
func TestRouterFollowsTheReleasedRedirect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := wireByHand(t)
		var err error
		n.view, err = cluster.AloneView("a") // the Custody still knows that b has the key
		if err != nil {
			t.Fatal(err)
		}
		call, results := takeOne()
		err = n.router.Do(t.Context(), call, results)
		if e, ok := errors.AsType[*cluster.UnreachableError](err); !ok || e.Member != "b" {
			t.Errorf("got %v, want a failure to reach b", err)
		}
	})
}

func TestEditedViewTakesEffect(t *testing.T) {
	t.Parallel()
	n := wireByHand(t)
	var err error
	n.view, err = cluster.AloneView("a")
	if err != nil {
		t.Fatal(err)
	}
	n.view.Role = cluster.RoleClient
	n.view.Clients = 3
	call, results := takeOne()
	if err := n.share.Do(call, results, false); err != nil || results[0].Remaining != 2 {
		t.Errorf("got %+v, %v; want 2 left of a quarter of 12", results[0], err)
	}
}
