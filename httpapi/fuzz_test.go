package httpapi

import (
	"encoding/json"
	"errors"
	"maps"
	"math/big"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// looseCheck is a check as encoding/json reads it.
type looseCheck struct {
	Policy *string
	Key    *string
	Limit  *looseLimit
	Cost   *looseWhole
	Costs  map[string]*looseWhole
	Peek   *bool

	Amounts    map[string]*policy.Amount
	Attributes map[string]any
}

// looseLimit is a limit whose numbers may have any spelling.
type looseLimit struct {
	policy.LimitSpec
	Count  json.RawMessage `json:"count"`
	Burst  json.RawMessage `json:"burst"`
	Anchor json.RawMessage `json:"anchor"`
}

// UnmarshalJSON also takes a bare rate.
func (l *looseLimit) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		return json.Unmarshal(data, &l.Rate)
	}
	type object looseLimit
	return json.Unmarshal(data, (*object)(l))
}

// limit returns the limit, or of several rates the first.
func (l *looseLimit) limit() (limiter.Limit, error) {
	spec := l.spec()
	if !isOneLineLimit(spec) {
		return spec.Limit()
	}
	rate, err := routelimit.ParseRate(spec.Rate)
	if err != nil {
		return limiter.Limit{}, err
	}
	rate.Burst = orZero(spec.Burst)
	return rate.Limit("any").Limit, nil
}

func (l *looseLimit) spec() *policy.LimitSpec {
	spec := l.LimitSpec
	set := func(name string, whole **int64, raw []byte) {
		var n *looseWhole
		if raw == nil || json.Unmarshal(raw, &n) == nil {
			*whole = (*int64)(n)
			return
		}
		text := string(raw) // an amount or a weekday, quoted or not
		_ = json.Unmarshal(raw, &text)
		_ = spec.Set(name, text)
	}
	set("count", &spec.Count, l.Count)
	set("burst", &spec.Burst, l.Burst)
	set("anchor", &spec.Anchor, l.Anchor)
	return &spec
}

// looseWhole is a whole number as math/big reads it.
type looseWhole int64

func (n *looseWhole) UnmarshalJSON(raw []byte) error {
	if mantissa, _, _ := strings.Cut(strings.ToLower(string(raw)), "e"); strings.Trim(mantissa, "-0.") == "" {
		return nil // zero, with an exponent that math/big may refuse
	}
	r, ok := new(big.Rat).SetString(string(raw))
	if !ok || !r.IsInt() || !r.Num().IsInt64() {
		return errors.New("not an int64")
	}
	*n = looseWhole(r.Num().Int64())
	return nil
}

func orZero[T any](p *T) (zero T) {
	if p == nil {
		return zero
	}
	return *p
}

// FuzzDecodeCheck compares the strict decoder with encoding/json. Both must decode an accepted
// body alike, and every error must be an input error.
func FuzzDecodeCheck(f *testing.F) {
	for _, seed := range []string{
		`{"policy":"api","key":"user:42","cost":1}`,
		`{"key":"a","costs":{"tokens":7e2,"\u0061":0,"b":null}}`, `{"costs":{"a":1,"a":2}}`, `{"costs":[1]}`,
		`{"key":"a","amounts":{"usd":0.000105},"limit":{"algorithm":"token_bucket","unit":"usd","count":2.5,"burst":"3.10","period":"1m"}}`,
		`{"key":"a","limit":"200 per day, 5/m"}`, `{"key":"a","limit":{"name":"a b","rate":"5/s","burst":"1k"}}`,
		`{"key":"a","cost":1.0,"limit":{"algorithm":"token_bucket","count":1e2,"period":"1m"}}`,
		` { "policy" : null , "key" : "\u0061\ud83d\ude00\\\"" , "cost" : -0 , "peek" : true } `,
		`{"key":"a","limit":{"name":"n","algorithm":"fixed_window","count":5,"period":"month","burst":null,"align":"calendar","timezone":"UTC","anchor":3}}`,
		`{"key":"\ud83d","key":1.5e3}`, `{"":[{}],"x":{"}":"]"}}`, `[]`, `"`, "{\"key\":\"\xff\"}", `{"KEY":"a"}`, ``,
		`{"attributes":{"ip":"::ffff:203.0.113.9","method":"GET","host":"h","path":"/","query":{"q":""},"headers":{"X-Api-Key":"k"},"cookies":{"s":null},"plan":"pro"},"cost":1}`,
		`{"attributes":{"":"a","ip":"fe80::1%eth0"}}`, `{"attributes":{"headers":{"x-a":"1","X-A":"2"}}}`, `{"attributes":{"\ud83d":1,"query":[{}]}}`, `{"attributes":{},"limit":{}}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		c, err := decodeCheck(body)
		if err != nil {
			if p := response.ProblemOf(err); !errors.Is(err, policy.ErrInput) || p.Status != http.StatusBadRequest || p.Detail == "" {
				t.Fatalf("%q: %v is answered with %+v", body, err, p)
			}
			return
		}
		var loose looseCheck
		if err := json.Unmarshal(body, &loose); err != nil {
			t.Fatalf("%q was accepted, but: %v", body, err)
		}
		want := checkRequest{Request: policy.Request{
			Policy: orZero(loose.Policy), Key: orZero(loose.Key), Cost: int64(orZero(loose.Cost)), Peek: orZero(loose.Peek),
		}}
		if loose.Cost != nil && *loose.Cost == 0 {
			want.free = true
			want.Peek = true
			want.Cost = 1
		}
		if loose.Limit != nil {
			limit, err := loose.Limit.limit()
			if err != nil || c.Limit == nil || limit.Count != c.Limit.Count || limit.Period != c.Limit.Period || limit.Burst != c.Limit.Burst || limit.Anchor != c.Limit.Anchor {
				t.Fatalf("%q: limit %+v, want %+v (%v)", body, c.Limit, limit, err)
			}
		}
		sameAttributes(t, body, c.Attributes, loose.Attributes)
		costs := policy.Costs{}
		for name, units := range loose.Costs {
			if units != nil {
				costs[name] = int64(*units)
			}
		}
		for currency, amount := range loose.Amounts {
			if amount != nil {
				costs = costs.WithAmount(currency, *amount)
			}
		}
		if !maps.Equal(orZero(c.Costs), costs) {
			t.Fatalf("%q: costs %v, want %v", body, c.Costs, costs)
		}
		c.Limit = nil
		c.MoreLimits = nil
		c.Isolated = false
		c.Attributes = nil
		c.Costs = nil
		if c != want {
			t.Fatalf("%q: got %+v, want %+v", body, c, want)
		}
		if !utf8.ValidString(c.Key) || !utf8.ValidString(c.Policy) {
			t.Fatalf("%q: %+v is not UTF-8", body, c)
		}
	})
}

// sameAttributes compares the decoded attributes with those that encoding/json decodes.
func sameAttributes(t *testing.T, body []byte, got policy.Attributes, loose map[string]any) {
	t.Helper()
	if (got == nil) != (loose == nil) {
		t.Fatalf("%q: attributes %+v, want %v", body, got, loose)
	}
	same := func(got string, value any, name string) {
		if want, _ := value.(string); got != want {
			t.Fatalf("%q: attribute %q is %q, want %q", body, name, got, want)
		}
	}
	for name, value := range loose {
		texts, _ := value.(map[string]any)
		switch name {
		case "ip":
			if _, given := value.(string); given != got.Addr().IsValid() || got.Addr().Is4In6() || got.Addr().Zone() != "" {
				t.Fatalf("%q: address %v", body, got.Addr())
			}
		case "method":
			same(got.Method(), value, name)
		case "host":
			same(got.Host(), value, name)
		case "path":
			same(got.Path(), value, name)
		case "query":
			for name, value := range texts {
				same(got.Query(name), value, name)
			}
		case "headers":
			for name, value := range texts {
				if value != nil { // of one that is null there may be another spelling
					same(got.Header(http.CanonicalHeaderKey(name)), value, name)
				}
			}
		case "cookies":
			for name, value := range texts {
				same(got.Cookie(name), value, name)
			}
		default:
			same(got.Attr(name), value, name)
		}
	}
}

// FuzzDecodeBatch: no item disturbs its neighbors, and nothing panics.
func FuzzDecodeBatch(f *testing.F) {
	for _, seed := range []string{`{"policy":"api","key":"a"}`, `null`, `[{"a":"]}"}, 1]`, `"\""`, `1e5`, `{"key":{"}":[]}}`} {
		f.Add([]byte(seed))
	}
	const good = `{"key":"good"}`
	f.Fuzz(func(t *testing.T, item []byte) {
		items, err := decodeBatch(nil, []byte(`{"checks":[`+good+`,`+string(item)+`,`+good+`]}`))
		if err != nil || !json.Valid(item) {
			return // not one item
		}
		if len(items) != 3 || items[0].Key != "good" || items[2].Key != "good" || items[0].err != nil || items[2].err != nil {
			t.Fatalf("%q: %+v", item, items)
		}
		alone, aloneErr := decodeCheck(item)
		alone.Limit = nil // compared by pointer otherwise
		items[1].Limit = nil
		alone.Attributes = nil
		items[1].Attributes = nil
		if (aloneErr == nil) != (items[1].err == nil) || (aloneErr == nil && alone != items[1].checkRequest) {
			t.Fatalf("%q: alone %+v %v, in a batch %+v", item, alone, aloneErr, items[1])
		}
	})
}

// The other direction: whatever encoding/json writes is read.
func TestDecodeAcceptsEncodingJSONOutput(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		want := policy.Request{
			Policy: rapid.String().Draw(t, "policy"), Key: rapid.String().Draw(t, "key"),
			Cost: rapid.Int64Min(1).Draw(t, "cost"), Peek: rapid.Bool().Draw(t, "peek"),
		}
		body, err := json.MarshalIndent(map[string]any{"policy": want.Policy, "key": want.Key, "cost": want.Cost, "peek": want.Peek},
			"", rapid.SampledFrom([]string{"", " ", "\t", "\r\n"}).Draw(t, "indent"))
		if err != nil {
			t.Fatal(err)
		}
		if rapid.Bool().Draw(t, "escape") {
			body = []byte(strings.ReplaceAll(string(body), `"key"`, `"k\u0065y"`))
		}
		got, err := decodeCheck(body)
		if err != nil || got.Request != want {
			t.Fatalf("%s: got %+v, %v, want %+v", body, got, err, want)
		}
	})
}
