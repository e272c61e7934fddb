package policy

import (
	"encoding/base64"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
)

func TestRoundTrip(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]ChargedCounter{
		"none":          nil,
		"every field":   {{Policy: "api", Subject: limiter.Subject{Hi: 1, Lo: 2}, Tag: 3, Units: 4, Usage: 5, Receipt: "r"}},
		"extremes":      {{Tag: math.MaxUint64, Units: math.MaxInt64, Usage: -1, Receipt: strings.Repeat("r", 1000)}},
		"receipts":      {{}, {Receipt: "a"}, {Receipt: "a"}, {Receipt: "b"}, {}, {Receipt: "a"}},
		"most counters": make([]ChargedCounter, maxCounters),
	} {
		got, ok := DecodeCharged(EncodeCharged(want))
		if !ok || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %t, want %v", name, got, ok, want)
		}
	}
}

func TestDecodeRefusesDamagedText(t *testing.T) {
	t.Parallel()
	valid := EncodeCharged([]ChargedCounter{{Policy: "api", Units: 300, Usage: 400, Receipt: "receipt"}})
	data, err := base64.RawURLEncoding.DecodeString(valid)
	if err != nil {
		t.Fatal(err)
	}
	asText := base64.RawURLEncoding.EncodeToString
	for name, text := range map[string]string{
		"not base64":        valid + "!",
		"another version":   asText(slices.Concat([]byte{version + 1}, data[1:])),
		"an extra byte":     asText(slices.Concat(data, []byte{0})),
		"negative units":    EncodeCharged([]ChargedCounter{{Units: -1}}),
		"too many counters": EncodeCharged(make([]ChargedCounter, maxCounters+1)),
	} {
		if got, ok := DecodeCharged(text); ok || got != nil {
			t.Errorf("%s: got %d counters, %t", name, len(got), ok)
		}
	}
	// The version byte alone is a record without counters.
	for size := 2; size < len(data); size++ {
		if got, ok := DecodeCharged(asText(data[:size])); ok || got != nil {
			t.Errorf("the first %d bytes: got %v, %t", size, got, ok)
		}
	}
}
