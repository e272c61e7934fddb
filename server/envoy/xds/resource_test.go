package xds

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"

	confv3 "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/murmurate/murmurate/server/envoy/rules"
)

func config(name string, unit confv3.RateLimitUnit, amount uint32) *confv3.RateLimitConfig {
	return &confv3.RateLimitConfig{Name: name, Domain: "edge", Descriptors: []*confv3.RateLimitDescriptor{
		{Key: name, RateLimit: &confv3.RateLimitPolicy{Unit: unit, RequestsPerUnit: amount}},
	}}
}

func TestMain(m *testing.M) { testkit.Main(m) }

func pack(t testing.TB, messages ...proto.Message) []*anypb.Any {
	resources := make([]*anypb.Any, len(messages))
	for i, m := range messages {
		var err error
		resources[i], err = anypb.New(m)
		if err != nil {
			t.Fatal(err)
		}
	}
	return resources
}

// everyField has a nested descriptor with the fields of the newest rls_conf.proto.
func everyField() *confv3.RateLimitConfig {
	leaf := &confv3.RateLimitDescriptor{Key: "user", ShadowMode: true, DetailedMetric: true, RateLimit: &confv3.RateLimitPolicy{
		Unit: confv3.RateLimitUnit_MINUTE, RequestsPerUnit: 5, Name: "a", Replaces: []*confv3.RateLimitReplace{{Name: "b"}},
	}}
	metadata, _ := proto.Marshal(&structpb.Struct{Fields: map[string]*structpb.Value{"model": structpb.NewStringValue("small")}})
	leaf.ProtoReflect().SetUnknown(protowire.AppendBytes([]byte{7 << 3, 1, 8<<3 | 2}, metadata))
	return &confv3.RateLimitConfig{Name: "r", Domain: "edge", Descriptors: []*confv3.RateLimitDescriptor{
		{Key: "route", Value: "orders", Descriptors: []*confv3.RateLimitDescriptor{leaf}},
		{Key: "admin", RateLimit: &confv3.RateLimitPolicy{Unlimited: true}},
	}}
}

func TestEveryField(t *testing.T) {
	set, err := compile(pack(t, everyField()), rules.Options{})
	testkit.Must(t, err)
	want := []*rules.Rule{
		{
			Label: "route_orders.user", Unit: rules.Minute, RequestsPerUnit: 5, Name: "a", Replaces: []string{"b"},
			Shadow: true, Quota: true, Metadata: map[string]any{"model": "small"}, Group: 388445743,
		},
		{Label: "admin", Unlimited: true, Group: 2976076718},
	}
	if got := set.Domain("edge").Rules(); !reflect.DeepEqual(got, want) || len(set.Warnings()) > 0 {
		t.Errorf("got %+v and %+v, with the warnings %v", got[0], got[1], set.Warnings())
	}
}

func TestUnits(t *testing.T) {
	for i, want := range []rules.Unit{rules.Second, rules.Minute, rules.Hour, rules.Day, rules.Month, rules.Year, rules.Week} {
		set, err := compile(pack(t, config("a", confv3.RateLimitUnit(i+1), 1)), rules.Options{})
		testkit.Must(t, err)
		if got := set.Domain("edge").Rules()[0].Unit; got != want {
			t.Errorf("unit %d is %v, want %v", i+1, got, want)
		}
	}
}

func TestResourcesOfOneDomainMergeInOrderOfName(t *testing.T) {
	set, err := compile(pack(t, config("b", 1, 2), config("a", 1, 1)), rules.Options{MergeDomains: true})
	testkit.Must(t, err)
	if list := set.Domain("edge").Rules(); len(list) != 2 || list[0].Label != "a" {
		t.Errorf("got %d rules, first %s", len(list), list[0].Label)
	}
}

// Envoy Gateway uses a route's name, which ends in its host name, as both key and value.
func TestManyRoutesOfEnvoyGateway(t *testing.T) {
	const routes = 5000
	c := &confv3.RateLimitConfig{Name: "edge", Domain: "edge"}
	for i := range routes {
		name := fmt.Sprintf("httproute/ns/app-%d/rule/0/match/0/*", i)
		c.Descriptors = append(c.Descriptors, &confv3.RateLimitDescriptor{
			Key: name, Value: name, Descriptors: config("user", confv3.RateLimitUnit_HOUR, 5).GetDescriptors(),
		})
	}
	set, err := compile(pack(t, c), rules.Options{})
	testkit.Must(t, err)
	for i, d := range c.GetDescriptors() {
		rule, _ := rules.Match(set.Domain("edge"), []*confv3.RateLimitDescriptor{d, {Key: "user", Value: "ann"}}, nil)
		if rule != set.Domain("edge").Rules()[i] {
			t.Fatalf("%s matches %+v", d.GetKey(), rule)
		}
	}
}

func TestUnknownFieldWarns(t *testing.T) {
	c := config("a", 1, 1)
	c.Descriptors[0].ProtoReflect().SetUnknown([]byte{15 << 3, 1, 7 << 3, 1})
	set, err := compile(pack(t, c), rules.Options{})
	testkit.Must(t, err)
	if w := set.Warnings(); len(w) != 1 || !strings.Contains(w[0].Detail, "field 15") || !set.Domain("edge").Rules()[0].Quota {
		t.Errorf("got the warnings %v", w)
	}
}

func TestInvalidResources(t *testing.T) {
	for want, resources := range map[string][]*anypb.Any{
		"resource 1 is not a valid":                 pack(t, &structpb.Struct{}),
		"resource 2 is not a valid":                 append(pack(t, config("a", 1, 1)), &anypb.Any{TypeUrl: typeURL, Value: []byte{0xff}}),
		"resource 1: config file cannot have empty": pack(t, &confv3.RateLimitConfig{}),
		"invalid rate limit unit '99'":              pack(t, config("a", 99, 1)),
		"resource b: duplicate domain":              pack(t, config("b", 1, 1), config("a", 1, 1)),
	} {
		if _, err := compile(resources, rules.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzResource(f *testing.F) {
	f.Add(pack(f, everyField())[0].GetValue())
	f.Fuzz(func(t *testing.T, encoded []byte) {
		set, err := compile([]*anypb.Any{{TypeUrl: typeURL, Value: encoded}}, rules.Options{})
		if err != nil {
			return
		}
		for _, rule := range set.Domains()[0].Rules() {
			if _, err := structpb.NewStruct(rule.Metadata); err != nil || rule.Unlimited != (rule.Unit == 0) {
				t.Errorf("invalid rule %+v: %v", rule, err)
			}
		}
	})
}
