package xds

import (
	"cmp"
	"fmt"
	"slices"

	confv3 "github.com/envoyproxy/go-control-plane/ratelimit/config/ratelimit/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/murmurate/murmurate/server/envoy/rules"
)

const typeURL = "type.googleapis.com/ratelimit.config.ratelimit.v3.RateLimitConfig"

// The released Go package lags behind rls_conf.proto, which servers build from its main
// branch. These are the parts that it lacks.
const (
	quotaModeField protowire.Number = 7
	metadataField  protowire.Number = 8
)

var newerUnits = map[confv3.RateLimitUnit]string{5: "MONTH", 6: "YEAR", 7: "WEEK"}

// compile turns the resources of a response into a set.
func compile(resources []*anypb.Any, o rules.Options) (*rules.Set, error) {
	configs := make([]rules.Config, len(resources))
	for i, resource := range resources {
		var message confv3.RateLimitConfig
		if err := resource.UnmarshalTo(&message); err != nil {
			return nil, fmt.Errorf("resource %d is not a valid RateLimitConfig: %.200q", i+1, err.Error())
		}
		c := converter{Source: "resource " + cmp.Or(message.GetName(), fmt.Sprint(i+1)), Domain: message.GetDomain()}
		c.warnOfUnknown(&message)
		c.Descriptors = c.descriptors(message.GetDescriptors())
		configs[i] = rules.Config(c)
	}
	// A server may send resources in any order. Nodes must agree on it, because it decides
	// between the wildcards of a merged domain.
	slices.SortStableFunc(configs, func(a, b rules.Config) int { return cmp.Compare(a.Source, b.Source) })
	return rules.New(configs, o)
}

// converter fills in the config of one resource.
type converter rules.Config

func (c *converter) descriptors(messages []*confv3.RateLimitDescriptor) []rules.Descriptor {
	list := make([]rules.Descriptor, len(messages))
	for i, m := range messages {
		list[i] = rules.Descriptor{
			Key: m.GetKey(), Value: m.GetValue(), ShadowMode: m.GetShadowMode(),
			RateLimit: c.rateLimit(m.GetRateLimit()), Descriptors: c.descriptors(m.GetDescriptors()),
		}
		c.newerFields(m.ProtoReflect().GetUnknown(), &list[i])
	}
	return list
}

func (c *converter) rateLimit(m *confv3.RateLimitPolicy) *rules.RateLimit {
	if m == nil {
		return nil
	}
	c.warnOfUnknown(m)
	l := &rules.RateLimit{
		Unit:            cmp.Or(newerUnits[m.GetUnit()], m.GetUnit().String()),
		RequestsPerUnit: m.GetRequestsPerUnit(), Unlimited: m.GetUnlimited(), Name: m.GetName(),
	}
	for _, replaced := range m.GetReplaces() {
		l.Replaces = append(l.Replaces, replaced.GetName())
	}
	return l
}

// newerFields reads the fields that the generated code has skipped. It has checked their framing.
func (c *converter) newerFields(unknown []byte, d *rules.Descriptor) {
	for len(unknown) > 0 {
		number, kind, tagSize := protowire.ConsumeTag(unknown)
		value := unknown[tagSize:]
		switch {
		case number == quotaModeField && kind == protowire.VarintType:
			v, _ := protowire.ConsumeVarint(value)
			d.QuotaMode = v != 0
		case number == metadataField && kind == protowire.BytesType:
			encoded, _ := protowire.ConsumeBytes(value)
			var metadata structpb.Struct
			if proto.Unmarshal(encoded, &metadata) != nil {
				c.ignored("RateLimitDescriptor", number)
			} else if len(metadata.GetFields()) > 0 {
				d.Metadata = metadata.AsMap()
			}
		default:
			c.ignored("RateLimitDescriptor", number)
		}
		unknown = value[protowire.ConsumeFieldValue(number, kind, value):]
	}
}

func (c *converter) warnOfUnknown(m proto.Message) {
	if unknown := m.ProtoReflect().GetUnknown(); len(unknown) > 0 {
		number, _, _ := protowire.ConsumeTag(unknown)
		c.ignored(string(m.ProtoReflect().Descriptor().Name()), number)
	}
}

// ignored warns of the first field of a resource that this version does not understand.
func (c *converter) ignored(message string, field protowire.Number) {
	if len(c.Warnings) == 0 {
		c.Warnings = []rules.Problem{{Source: c.Source, Detail: fmt.Sprintf("field %d of %s is unknown to this version and ignored", field, message)}}
	}
}
