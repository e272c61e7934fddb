package peerpolicies

import (
	"reflect"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func digestOf(t *testing.T, change func(*policy.Policy)) uint64 {
	t.Helper()
	p := policy.Policy{Name: "api", Limits: []limiter.Limit{{Algorithm: limiter.Quota, Count: 10, Period: 24 * time.Hour, Align: limiter.AlignCalendar, Calendar: limiter.Day}}}
	p.Limits[0].InMemory = true
	change(&p)
	set, err := policy.NewSet(p)
	if err != nil {
		t.Fatal(err)
	}
	return policyDigest(set)
}

func TestPolicyDigest(t *testing.T) {
	t.Parallel()
	inZone := func(name string) func(*policy.Policy) {
		return func(p *policy.Policy) {
			zone, err := time.LoadLocation(name)
			if err != nil {
				t.Skip(err)
			}
			p.Limits[0].Zone = zone
		}
	}
	priced := func(input, output policy.Amount) func(*policy.Policy) {
		return func(p *policy.Policy) {
			p.Limits[0].Unit = limiter.Money
			p.Limits[0].UnitName = "usd"
			p.Prices = policy.Prices{By: "attr:model", Sets: []policy.PriceSet{{Name: "m", Costs: map[string]policy.Amount{"in": input, "out": output, "cached": 1}}}}
		}
	}
	seen := make(map[uint64]int)
	for i, change := range []func(*policy.Policy){
		func(*policy.Policy) {},
		func(p *policy.Policy) { p.Limits[0].Count++ },
		func(p *policy.Policy) { p.Shadow = true },
		func(p *policy.Policy) { p.Match.Path = "/a" },
		func(p *policy.Policy) { p.Overrides = []policy.Override{{Key: "a", Blocked: true}} },
		func(p *policy.Policy) { p.Overrides = []policy.Override{{Key: "a", Unlimited: true}} },
		func(p *policy.Policy) { p.Limits[0].NotifyAt[0] = 80 },
		func(p *policy.Policy) { p.Limits[0].NotifyAt[0] = 90 },
		func(p *policy.Policy) { p.Limits[0].Durable = true },
		func(p *policy.Policy) {
			p.Limits[0].Durable = true
			p.StoreKeys = true
		},
		func(p *policy.Policy) {
			p.Limits[0].Durable = true
			p.KeepUsage = time.Hour
		},
		priced(2, 3),
		priced(3, 2),
		inZone("Europe/Berlin"),
		inZone("Asia/Tokyo"),
	} {
		digest := digestOf(t, change)
		if other, taken := seen[digest]; taken || digest != digestOf(t, change) {
			t.Errorf("change %d has the digest of change %d, or more than one", i, other)
		}
		seen[digest] = i
	}
	// Nodes of other versions compute the same value, so it must never change.
	if got := digestOf(t, func(p *policy.Policy) { p.Match.Method = []string{} }); got != 0x8d17b54beef8f9f7 {
		t.Errorf("the digest is %#x", got)
	}
}

func TestEveryFieldOfAPolicyCanBeHashed(t *testing.T) {
	t.Parallel()
	var check func(reflect.Type)
	check = func(typ reflect.Type) {
		switch kind := typ.Kind(); {
		case typ == reflect.TypeFor[*time.Location](), kind == reflect.String, kind <= reflect.Uint64:
		case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map && typ.Key().Kind() == reflect.String:
			check(typ.Elem())
		case kind == reflect.Struct:
			for field := range typ.Fields() {
				if !field.IsExported() {
					t.Errorf("%v.%s is not exported", typ, field.Name)
				}
				check(field.Type)
			}
		default:
			t.Errorf("valuehash has no stable form for %v", typ)
		}
	}
	check(reflect.TypeFor[policy.Policy]())
}
