package receipt

import (
	"reflect"
	"testing"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/policy"
)

func TestQuoteEncoding(t *testing.T) {
	q := &policy.Quote{Set: "gpt*", Per: 1, Items: []policy.QuoteItem{{Name: "input_tokens", Price: 3, Units: 7}}}
	p := Part{Quote: q}
	q.Above = []policy.QuoteStep{{InputTokens: 5, Per: 10, Items: []policy.QuoteItem{{Name: "input_tokens", Price: 1, Exact: "0.0000001"}}}}
	encoded := p.appendQuote(nil)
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
