package integration

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// What cannot be named by a token is not granted, and occupies nothing.
func TestTokenOfTooManyLimits(t *testing.T) {
	t.Parallel()
	var all []policy.Policy
	for i := range 2 {
		p := policy.Policy{Name: fmt.Sprint("p", i, strings.Repeat("p", 60)), Key: []string{"global"}}
		for j := range limiter.MaxCharges {
			p.Limits = append(p.Limits, limiter.Limit{
				Name: fmt.Sprintf("l%02d%s", j, strings.Repeat("l", 60)), Algorithm: limiter.Concurrency, Count: 5, Period: time.Minute})
		}
		all = append(all, p)
	}
	set, err := policy.NewSet(all...)
	if err != nil {
		t.Fatal(err)
	}
	n, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true, Policies: set})
	if err != nil {
		t.Fatal(err)
	}
	grant, err := n.Grant(t.Context(), policy.Request{Attributes: nobodyAsks{}})
	if !errors.Is(err, policy.ErrInput) || grant.Token != "" {
		t.Errorf("%+v, %v", grant, err)
	}
	if err := n.Close(t.Context()); err != nil { // tries releases once more
		t.Error(err)
	}
	if n.Keys() != 0 {
		t.Errorf("%d slots are occupied", n.Keys())
	}
}

// nobodyAsks is a request that says nothing of itself.
type nobodyAsks struct{ policy.Attributes }

func (nobodyAsks) Method() string     { return "" }
func (nobodyAsks) Host() string       { return "" }
func (nobodyAsks) Path() string       { return "" }
func (nobodyAsks) Addr() netip.Addr   { return netip.Addr{} }
func (nobodyAsks) Attr(string) string { return "" }
