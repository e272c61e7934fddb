package envoy

import (
	"strings"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	"google.golang.org/protobuf/types/known/structpb"
)

// metadata returns the response's dynamic metadata, in upstream's layout.
func (c *call) metadata() *structpb.Struct {
	descriptors := make([]*structpb.Value, len(c.descriptors))
	merged := &structpb.Struct{Fields: make(map[string]*structpb.Value)}
	for i, wire := range c.request.GetDescriptors() {
		descriptors[i] = describe(wire)
		if d := &c.descriptors[i]; d.counted() && !d.denies() && d.rule.Metadata != nil {
			// Package rules admits only what converts. The result is a copy, which merge may change.
			own, _ := structpb.NewStruct(d.rule.Metadata)
			merge(merged, own)
		}
	}
	fields := map[string]*structpb.Value{
		"domain":      structpb.NewStringValue(validUTF8(c.request.GetDomain())),
		"descriptors": structpb.NewListValue(&structpb.ListValue{Values: descriptors}),
	}
	if hits := c.request.GetHitsAddend(); hits != 0 {
		fields["hitsAddend"] = structpb.NewNumberValue(float64(hits))
	}
	if len(merged.GetFields()) > 0 {
		fields["metadata"] = structpb.NewStructValue(merged)
	}
	return &structpb.Struct{Fields: fields}
}

func describe(wire *common.RateLimitDescriptor) *structpb.Value {
	entries := make([]*structpb.Value, len(wire.GetEntries()))
	for i, entry := range wire.GetEntries() {
		entries[i] = structpb.NewStringValue(validUTF8(entry.GetKey() + "=" + entry.GetValue()))
	}
	fields := map[string]*structpb.Value{"entries": structpb.NewListValue(&structpb.ListValue{Values: entries})}
	if limit := wire.GetLimit(); limit != nil {
		fields["limit"] = structpb.NewStringValue(limit.String())
	}
	if hits := wire.GetHitsAddend(); hits != nil {
		fields["hitsAddend"] = structpb.NewNumberValue(float64(hits.GetValue()))
	}
	return structpb.NewStructValue(&structpb.Struct{Fields: fields})
}

// validUTF8 makes text from a request fit for protobuf and JSON, which refuse other bytes.
func validUTF8(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// merge adds the fields that into lacks, also in nested maps.
func merge(into, from *structpb.Struct) {
	for name, value := range from.GetFields() {
		if first, ok := into.GetFields()[name]; !ok {
			into.Fields[name] = value
		} else if nested := first.GetStructValue(); nested != nil {
			merge(nested, value.GetStructValue())
		}
	}
}
