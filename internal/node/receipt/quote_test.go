package receipt

import (
	"reflect"
	"testing"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/policy"
)

// totalInRelease03 reads a quote as release 0.3 does, and returns the sum of its items.
func totalInRelease03(b []byte) (total int64, ok bool) {
	d := codec.Reader{Rest: b}
	d.Uvarint()
	for range d.Uint8() {
		d.Short()
		price := d.Varint()
		if price < int64(policy.NoPrice) {
			return 0, false
		}
		total += price * int64(d.Uvarint())
	}
	return total, !d.Bad && len(d.Rest) == 0
}

func TestQuoteEncoding(t *testing.T) {
	q := &policy.Quote{Set: "gpt*", Per: 1, Items: []policy.QuoteItem{{Name: "input_tokens", Price: 3, Units: 7}}}
	p := Part{Quote: q}
	if total, ok := totalInRelease03(p.appendQuote(nil)); !ok || total != 21 {
		t.Errorf("release 0.3 reads %d, %v", total, ok)
	}

	q.Above = []policy.QuoteStep{{InputTokens: 5, Per: 10, Items: []policy.QuoteItem{{Name: "input_tokens", Price: 1, Exact: "0.0000001"}}}}
	encoded := p.appendQuote(nil)
	if _, ok := totalInRelease03(encoded); ok {
		t.Error("release 0.3 would ignore the step")
	}
	var got Part
	got.readQuote(&codec.Reader{Rest: encoded})
	q.Set = ""
	if !reflect.DeepEqual(got.Quote, q) || !got.IsPricedBy("gpt*") || got.IsPricedBy("gpt") {
		t.Errorf("got %+v", got.Quote)
	}
	for length := range encoded {
		d := codec.Reader{Rest: encoded[:length]}
		got.readQuote(&d)
		if !d.Bad {
			t.Errorf("the first %d bytes are accepted", length)
		}
	}
}
