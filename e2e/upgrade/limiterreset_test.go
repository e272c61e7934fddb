package upgrade

import (
	"context"
	"testing"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A node of the last release cannot read the limits that a client sends with a reset.
func TestDeployLimiterResetsOnlyItsPeriodsOnTheLastRelease(t *testing.T) {
	harness.Deployment(t)
	n := harness.Start(t, harness.Setup{Name: "old", Program: harness.BuildCommit(t, harness.LastRelease)})
	n.Await(n.Ready, "be ready")
	c := testkit.Value(client.New(client.Options{Addresses: []string{n.HTTP}}))
	t.Cleanup(func() { _ = c.Close(context.Background()) })

	ctx := t.Context()
	short := httpapi.NewLimiter(c, "otp", "2/min;2/90min")
	day := httpapi.NewLimiter(c, "otp", "3/day")
	testkit.Must(t, day.Reset(ctx, "ana")) // the node knows neither the name
	testkit.Value(day.AllowN(ctx, "ana", 3))
	testkit.Must(t, short.Reset(ctx, "ana")) // nor, now, these periods
	testkit.Value(short.AllowN(ctx, "ana", 2))

	testkit.Must(t, short.Reset(ctx, "ana"))
	if d := testkit.Value(short.AllowN(ctx, "ana", 2)); !d.Allowed {
		t.Errorf("the limiter that was reset: %+v", d.Result)
	}
	if d := testkit.Value(day.Allow(ctx, "ana")); d.Allowed {
		t.Errorf("the other limiter: %+v", d.Result)
	}
}
