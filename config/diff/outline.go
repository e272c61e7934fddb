package diff

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/internal/base/valuehash"
	"github.com/murmurate/murmurate/policy"
)

// Outline is a configuration, reduced to what the comparison needs. Its JSON is the body of
// POST /v1/config/diff.
type Outline struct {
	// Settings are those outside the policies.
	Settings []Setting `json:"settings,omitempty"`
	Policies []Policy  `json:"policies"`
	Counters []Counter `json:"counters"`
}

// Policy is the outline of one policy.
type Policy struct {
	Name string `json:"name"`
	// Settings leaves out those that are not set.
	Settings []Setting `json:"settings"`
}

// Setting is one value of a configuration.
type Setting struct {
	Path string `json:"path"`
	// Value is empty if the setting has no value.
	Value string `json:"value,omitempty"`
	// Hidden is set if Value is a hash.
	Hidden bool `json:"hidden,omitempty"`

	// The other fields are not used within policies.

	Origin Origin `json:"origin,omitempty"`
	// Identity is a hash of the identity key that the value gives, if it gives one.
	Identity string `json:"identity,omitempty"`
	// Issuers has the entries of http.jwt.issuers.
	Issuers []Issuer `json:"issuers,omitempty"`
	// webhooks is set only by [Webhooks].
	webhooks map[string]string
	// Live is set if a reload applies a change. If LiveWith is not empty, that also needs
	// the setting at that path to have a value, before and after the change.
	Live     bool   `json:"-"`
	LiveWith string `json:"-"`
}

// Origin says where a setting has its value from.
type Origin string

// The origins of a setting.
const (
	FromDefault Origin = ""
	FromFile    Origin = "file"
	// FromProcess is an environment variable or a flag.
	FromProcess Origin = "process"
)

const webhooksPath = "policies.webhook"

// Webhooks returns the setting that carries the hashes of the policies' own webhooks, by policy. A
// policy.Set does not have them. The setting has no value: [NewOutline] adds each hash to its policy.
func Webhooks(hashes map[string]string) Setting {
	return Setting{Path: webhooksPath, Origin: FromFile, Live: true, webhooks: hashes}
}

// NewOutline returns the outline of a configuration with the given settings and policies.
func NewOutline(settings []Setting, set *policy.Set) Outline {
	o := Outline{Settings: settings, Counters: Counters(set)}
	policies := set.Policies()
	webhooks := find(settings, webhooksPath).webhooks
	for i := range policies {
		p := outlinePolicy(&policies[i])
		if hash := webhooks[p.Name]; hash != "" {
			p.Settings = append(p.Settings, Setting{Path: "webhook", Value: hash, Hidden: true})
		}
		o.Policies = append(o.Policies, p)
	}
	return o
}

// Hash returns what stands for v in an outline. It is empty if v is.
func Hash(v any) string {
	if valuehash.IsEmpty(v) {
		return ""
	}
	hash := sha256.New()
	valuehash.Write(hash, "murmurate config diff")
	valuehash.Write(hash, v)
	return hex.EncodeToString(hash.Sum(nil)[:8])
}

const protectPath = "protect"

func outlinePolicy(p *policy.Policy) Policy {
	o := Policy{Name: p.Name}
	o.show(protectPath, p.Protect)
	o.show("start_over", p.StartOver)
	o.hide("match", p.Match)
	o.show("key", strings.Join(p.Key, ", "))
	o.show("require_key", p.RequireKey)
	for _, spec := range p.Specs() {
		o.show("limits."+spec.Name, describeLimit(&spec))
	}
	o.showTiers(p)
	o.hide("overrides", p.Overrides)
	o.hide("exempt", p.Exempt)
	o.hide("cost", p.Cost)
	o.hide("prices", p.Prices)
	o.show("shadow", p.Shadow)
	if p.Cooldown.For > 0 {
		o.show("cooldown.for", p.Cooldown.Steps())
	}
	o.show("cooldown.extend", p.Cooldown.Extend)
	o.show("cooldown.forget_after", p.Cooldown.ForgetAfter)
	o.hide("cooldown.covers", p.Cooldown.Covers)
	o.show("on_unreachable", p.OnUnreachable)
	o.show("on_cut", p.OnCut)
	o.show("deny_status", p.DenyStatus)
	o.hide("deny", p.Deny)
	o.show("store_keys", p.StoreKeys)
	o.show("keep_usage", p.KeepUsage)
	return o
}

func (o *Policy) showTiers(p *policy.Policy) {
	o.show("tiers.by", p.Tiers.By)
	o.show("tiers.sets", strings.Join(p.TierNames(), ", "))
	for _, tier := range p.Tiers.Sets {
		prefix := "tiers." + tier.Name
		o.show(prefix+".unlimited", tier.Unlimited)
		for i := range tier.Limits {
			spec := policy.SpecOf(&tier.Limits[i])
			name := p.LimitNamed(spec.Name).Name
			o.show(prefix+".limits."+name, describeLimit(&spec))
		}
	}
}

// show adds a setting whose value may be printed.
func (o *Policy) show(path string, value any) {
	if !valuehash.IsEmpty(value) {
		o.Settings = append(o.Settings, Setting{Path: path, Value: fmt.Sprint(value)})
	}
}

// hide adds a setting that may hold a secret or a client's key, or is too long for a line.
func (o *Policy) hide(path string, value any) {
	if hash := Hash(value); hash != "" {
		o.Settings = append(o.Settings, Setting{Path: path, Value: hash, Hidden: true})
	}
}

// limitDetails are the settings of a limit besides its name, algorithm and rate.
var limitDetails = strings.Fields(`ttl burst unit align timezone anchor anchor_from cycle_from starts_at
	durable soft notify_at spill_to count_from max_count counter`)

// describeLimit returns a text such as "token_bucket 100/1m burst=20".
func describeLimit(spec *policy.LimitSpec) string {
	text := spec.Algorithm + " " + spec.Get("count")
	if spec.Period != "" {
		text += "/" + spec.Period
	}
	for _, name := range limitDetails {
		if value := spec.Get(name); value != "" {
			text += " " + name + "=" + value
		}
	}
	return text
}
