package overrideindex

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// overrideValue is the JSON value of an override's record, as replicated and stored.
// Unknown fields are ignored, so a later release can add some.
type overrideValue struct {
	// Policy is the policy's name.
	Policy string `json:"policy"`
	// Key is the key's text. It is empty unless the policy stored keys when the override was set.
	Key string `json:"key,omitempty"`
	// Also holds the subjects of the key's other spellings.
	Also []limiter.Subject `json:"also,omitempty"`
	// Network is set if the override is for a network instead of a key.
	Network networkSize `json:"network,omitzero"`
	// Reset is set if the record is not an override but a reset of the policy that
	// it names. Policy is empty then, which IsResetValue relies on.
	Reset string `json:"reset,omitempty"`
	// Origin is set if the reset was restored from a backup. It takes the place of the
	// record's own version, so that the salt is the same as in the backup.
	Origin Reset `json:"origin,omitzero"`
	// Earlier has the Scope.Generation of the resets before this one, the oldest first.
	// Records of release 0.4 and earlier lack it.
	Earlier []uint64 `json:"earlier,omitempty"`
	// effect is what the override does. It is empty for a layer; see dropObsolete.
	effect
	// Layer is the effect of a layer. It is nil for other overrides.
	Layer *effect `json:"layer,omitempty"`
	// Note is policy.Override.Note.
	Note string `json:"note,omitempty"`
	// Created is when the override was set, in Unix milliseconds. Old records lack it.
	Created int64 `json:"created,omitempty"`
	// Settings says what the limits change. Records of release 0.3 and earlier lack it.
	Settings *settings `json:"settings,omitempty"`
}

// settings holds the Explicit and Inherited of a policy.Override.
type settings struct {
	Explicit  map[string][]string `json:"explicit,omitempty"`
	Inherited map[string][]string `json:"inherited,omitempty"`
}

// earlierSettings returns the settings of limits that an earlier release stored. It did not record
// whether a zero such as soft: false was written, so they keep the effect that they had there.
func earlierSettings(limits []limiter.Limit) *settings {
	if len(limits) == 0 {
		return &settings{}
	}
	explicit := make(map[string][]string)
	for i := range limits {
		explicit[limits[i].Name] = []string{"anchor", "burst", "soft", "starts_at", "timezone", "unit"}
	}
	return &settings{Explicit: explicit}
}

// created is zero unless the value has a time that RFC 3339 can express.
func (v *overrideValue) created() time.Time {
	if at := time.UnixMilli(v.Created).UTC(); v.Created > 0 && at.Year() <= 9999 {
		return at
	}
	return time.Time{}
}

// effect holds the Limits, Changes, Unlimited and Blocked of a policy.Override.
type effect struct {
	Limits []limitValue `json:"limits,omitempty"`
	// Release 0.7 ignores Changes, and so leaves those limits as they are.
	Changes   []changeValue `json:"changes,omitempty"`
	Unlimited bool          `json:"unlimited,omitempty"`
	Blocked   bool          `json:"blocked,omitempty"`
}

// changeValue is the JSON form of a policy.LimitChange.
type changeValue struct {
	Name     string `json:"name,omitempty"`
	Add      int64  `json:"add,omitempty"`
	Burst    int64  `json:"burst,omitempty"`
	Currency string `json:"currency,omitempty"`
}

// ownEffect returns what the override or the layer does.
func (v *overrideValue) ownEffect() *effect { return cmp.Or(v.Layer, &v.effect) }

// dropObsolete removes what releases up to 0.7 stored for the nodes of release 0.2. So a decoded value
// is the same whichever release has written it.
func (v *overrideValue) dropObsolete() {
	if v.Layer != nil {
		v.effect = effect{} // it combined the layer with the override beneath it
	}

	// This bit in the first limit's algorithm made release 0.2 refuse limits with a setting that it lacked.
	const extendedFlag = 0x80
	if limits := v.ownEffect().Limits; len(limits) > 0 {
		limits[0].Algorithm &^= extendedFlag
	}
}

func effectOf(o *policy.Override) effect {
	e := effect{Unlimited: o.Unlimited, Blocked: o.Blocked}
	for i := range o.Limits {
		e.Limits = append(e.Limits, valueOf(&o.Limits[i]))
	}
	for _, c := range o.Changes {
		e.Changes = append(e.Changes, changeValue(c))
	}
	return e
}

// hasEffectOf reports whether r has the same limits and changes as o.
func (r *Entry) hasEffectOf(o *policy.Override) bool {
	own, other := r.value.ownEffect(), effectOf(o)
	return slices.Equal(own.Limits, other.Limits) && slices.Equal(own.Changes, other.Changes)
}

// limitValue is the JSON form of a limiter.Limit. Enums have the same numbers as in the peer
// protocol.
type limitValue struct {
	Name      string             `json:"name,omitempty"`
	Algorithm limiter.Algorithm  `json:"algorithm"`
	Count     int64              `json:"count"`
	Period    time.Duration      `json:"period"` // in nanoseconds
	Burst     int64              `json:"burst,omitempty"`
	Align     limiter.Align      `json:"align,omitempty"`
	Calendar  limiter.Calendar   `json:"calendar,omitempty"`
	Zone      string             `json:"zone,omitempty"`
	Anchor    int                `json:"anchor,omitempty"`
	Unit      limiter.Unit       `json:"unit,omitempty"`
	Durable   bool               `json:"durable,omitempty"`
	UnitName  string             `json:"unit_name,omitempty"`
	Soft      bool               `json:"soft,omitempty"`
	NotifyAt  limiter.Thresholds `json:"notify_at,omitzero"`
	StartsAt  time.Duration      `json:"starts_at,omitempty"` // in nanoseconds
}

// Encode returns the value that is stored and replicated for the override o. key is empty unless
// the policy stores keys.
func (p *Placement) Encode(o *policy.Override, key string, created time.Time) ([]byte, error) {
	v := overrideValue{
		Policy: p.policyName, Key: key, Also: p.also, Network: p.network,
		effect: effectOf(o), Note: o.Note, Created: created.UnixMilli(),
	}
	if len(o.Limits) > 0 {
		v.Settings = &settings{Explicit: o.Explicit, Inherited: o.Inherited}
	}
	if o.Layer {
		v.Layer = new(v.effect)
		v.effect = effect{}
	}
	return json.Marshal(&v)
}

// ValueWithoutKey returns the value of r's record without the key's text.
func (r *Entry) ValueWithoutKey() []byte {
	var fields map[string]json.RawMessage       // so that the fields of a later release stay
	_ = json.Unmarshal(r.Record.Value, &fields) // Decode has read it
	delete(fields, "key")
	value, _ := json.Marshal(fields)
	return value
}

// Decode returns the override that a record holds. It does not compile it.
func Decode(record *overrides.Override) (*Entry, error) {
	v, o, err := decodeOverride(record.Value)
	return &Entry{Record: *record, Override: o, value: v}, err
}

func decodeOverride(b []byte) (v overrideValue, o policy.Override, err error) {
	if err := json.Unmarshal(b, &v); err != nil {
		return v, o, err
	}
	v.dropObsolete()
	e := v.ownEffect()
	o = policy.Override{Unlimited: e.Unlimited, Blocked: e.Blocked, Layer: v.Layer != nil, Note: v.Note}
	for i := range e.Limits {
		l, err := e.Limits[i].limit()
		if err != nil {
			return v, o, fmt.Errorf("limit %q: %w", e.Limits[i].Name, err)
		}
		o.Limits = append(o.Limits, l)
	}
	for _, c := range e.Changes {
		if min(c.Add, c.Burst) < 0 || max(c.Add, c.Burst) > limiter.MaxCount {
			return v, o, fmt.Errorf("limit %q: its change is out of range", c.Name)
		}
		o.Changes = append(o.Changes, policy.LimitChange(c))
	}
	named := v.Settings
	if named == nil {
		named = earlierSettings(o.Limits)
	}
	o.Explicit = named.Explicit
	o.Inherited = named.Inherited
	return v, o, nil
}

func valueOf(l *limiter.Limit) limitValue {
	v := limitValue{
		Name: l.Name, Algorithm: l.Algorithm, Count: l.Count, Period: l.Period, Burst: l.Burst,
		Align: l.Align, Calendar: l.Calendar, Anchor: l.Anchor, Unit: l.Unit, Durable: l.Durable,
		UnitName: l.UnitName, Soft: l.Soft, NotifyAt: l.NotifyAt, StartsAt: l.StartsAt,
	}
	if l.Zone != nil {
		v.Zone = l.Zone.String()
	}
	return v
}

func (v *limitValue) limit() (limiter.Limit, error) {
	l := limiter.Limit{
		Name: v.Name, Algorithm: v.Algorithm, Count: v.Count, Period: v.Period, Burst: v.Burst,
		Align: v.Align, Calendar: v.Calendar, Anchor: v.Anchor, Unit: v.Unit, Durable: v.Durable,
		UnitName: v.UnitName, Soft: v.Soft, NotifyAt: v.NotifyAt, StartsAt: v.StartsAt,
	}
	if v.Zone != "" {
		zone, err := time.LoadLocation(v.Zone)
		if err != nil {
			return l, err
		}
		l.Zone = zone
	}
	return l, l.Validate()
}
