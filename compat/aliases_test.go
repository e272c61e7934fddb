package compat

import (
	"context"
	"encoding/json"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// RuntimeOverride was two types in 475bc80. What programs wrote with them must still compile.
var (
	_ = murmurate.RuntimeOverride{Policy: "p", Subject: limiter.Subject{}, Override: policy.Override{}, Expires: time.Hour, Node: "n"}
	_ = httpapi.RuntimeOverride{Policy: "p", Subject: limiter.Subject{}, Override: policy.Override{}, Expires: time.Hour, Node: "n"}

	_ httpapi.Overrides = overridesAdapter{}
)

type overridesAdapter struct{ *murmurate.Node }

func (a overridesAdapter) SetOverride(name, key string, o policy.Override, d time.Duration) (httpapi.RuntimeOverride, error) {
	set, err := a.Node.SetOverride(name, key, o, d)
	return httpapi.RuntimeOverride(set), err //nolint:unconvert // as 475bc80 required
}

func (a overridesAdapter) Override(name, key string) (httpapi.RuntimeOverride, bool, error) {
	o, found, err := a.Node.Override(name, key)
	return httpapi.RuntimeOverride(o), found, err //nolint:unconvert // as 475bc80 required
}

func (a overridesAdapter) Overrides() (all []httpapi.RuntimeOverride) {
	for _, o := range a.Node.Overrides() {
		all = append(all, httpapi.RuntimeOverride(o)) //nolint:unconvert // as 475bc80 required
	}
	return all
}

// The next types have moved between internal packages since 5a26f48a. A program cannot name those
// packages, but it can use the values, and that must still compile.
func _(ctx context.Context, node *murmurate.Node) {
	_ = []murmurate.DoctorReport{
		node.Doctor(ctx),
		{Examined: []string{"a"}, NotExamined: map[string]string{"b": "reason"}},
	}
	for _, f := range node.Doctor(ctx).Findings {
		_ = [][]string{f.Nodes, {f.Level, f.Check, f.Setting, f.Problem, f.Fix}}
	}
}

func _(source config.Source, watch *config.Watch) {
	outline, _, _ := config.Outline(source)
	for _, s := range append(outline.Settings, watch.Settings()...) {
		_ = []string{s.Path, s.Value}
	}
}

// Go 1.27 made json.RawMessage an alias of a type in another package.
var _ = []*json.RawMessage{&new(policy.Settlement).Usage, &new(policy.ModelCall).Usage}
