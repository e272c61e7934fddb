package wire

import (
	"reflect"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// fill gives every exported field below v a distinct value, except for those named in skip. A
// field that is added to a type then fails the tests until the protocol carries it.
func fill(v reflect.Value, next *int64, skip map[string]bool) {
	*next++
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() && !skip[field.Name] {
				fill(value, next, skip)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), next, skip)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), next, skip)
	case reflect.Map:
		v.Set(reflect.ValueOf(policy.Costs{"a": *next, "b": 0}))
	case reflect.String:
		v.SetString("\xff" + string(rune('a'+*next)))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Uint8:
		v.SetUint(1)
	default:
		v.SetInt(400 + *next)
	}
}

func TestDecisionsArriveWhole(t *testing.T) {
	t.Parallel()
	var sent, got Reply
	// Irregular, Lent and ReceiptOffset are internal to a cluster, and Zone is tested below.
	fill(reflect.ValueOf(&sent.Grant).Elem(), new(int64), map[string]bool{"Irregular": true, "Lent": true, "ReceiptOffset": true, "Zone": true})
	sent.Err = &policy.InputError{Field: "f", Detail: "d", Other: "o", Unknown: true, Token: true}
	sent.Missing = []Lookup{{partHeader, "X"}}
	if err := got.Decode(sent.Append(nil)); err != nil || !reflect.DeepEqual(got, sent) {
		t.Errorf("%v\n got %+v\nwant %+v", err, got, sent)
	}
}

func TestRequestsArriveWhole(t *testing.T) {
	t.Parallel()
	sent := Call{Op: ReportDenials, Token: "t"}
	got := Call{}
	// The node sets Scope from the token, so a client must not be able to send it.
	fill(reflect.ValueOf(&sent.Request).Elem(), new(int64), map[string]bool{"Attributes": true, "Limit": true, "MoreLimits": true, "Isolated": true, "Scope": true, "CachesDenials": true})
	sent.Request.MoreLimits = &[]limiter.Limit{{Name: "l", Algorithm: limiter.SlidingLog, Count: 100, Period: 24 * time.Hour}}
	sent.Request.Limit = &limiter.Limit{Name: "l", Algorithm: limiter.TokenBucket, Count: 3, Burst: 9, Period: 1500 * time.Microsecond, Unit: limiter.Bytes}
	if err := got.Decode(sent.Encode()); err != nil || !reflect.DeepEqual(got, sent) {
		t.Errorf("%v\n got %+v\nwant %+v", err, got, sent)
	}
}

func TestWindowsArriveWhole(t *testing.T) {
	t.Parallel()
	for _, spec := range []policy.LimitSpec{
		{Algorithm: "quota", Rate: "5/month", Timezone: "Asia/Tokyo", Anchor: new(int64(15))},
		{Algorithm: "quota", Rate: "5/week", Timezone: "Asia/Tokyo", Anchor: new(int64(7)), StartsAt: "23:59"},
		{Algorithm: "quota", Rate: "2.50/lifetime", Unit: "usd"},
		{Algorithm: "fixed_window", Rate: "5/min"},
		{Algorithm: "fixed_window", Rate: "5/min", Align: "first"},
		{Algorithm: "sliding_window", Rate: "5/min"},
	} {
		limit, err := spec.Limit()
		if err != nil {
			t.Fatal(err)
		}
		set, err := policy.NewSet(policy.Policy{Name: "p", Limits: []limiter.Limit{limit}})
		if err != nil {
			t.Fatal(err)
		}
		var sent, got Reply
		sent.Decision = policy.NewPlan(&set.Policies()[0]).Decide(1, make([]limiter.Result, 1))
		if err := got.Decode(sent.Append(nil)); err != nil {
			t.Fatal(err)
		}
		want := &sent.Decision.Limits[0]
		have := &got.Decision.Limits[0]
		now := time.Now()
		wantEnd, _ := want.Resets(now)
		if end, _ := have.Resets(now); !end.Equal(wantEnd) || have.Aligned() != want.Aligned() || have.Zone.String() != want.Zone.String() {
			t.Errorf("%+v: resets at %v in %v, want %v in %v", spec, end, have.Zone, wantEnd, want.Zone)
		}
		if o, err := DecodeOutline(EncodeOutline(set.Policies())); err != nil || o.Set.Names()[0] != "p" {
			t.Errorf("%+v is not in the outline: %v", spec, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	snapshot := &Snapshot{path: "/", entries: []entry{{Lookup{partClaim, "sub"}, []string{claimVerified, "ana"}}}}
	call := (&Call{Op: Check, Snapshot: snapshot, Request: policy.Request{Costs: &policy.Costs{"a": 1}}}).Encode()
	f.Add(call)
	f.Add((&Call{Op: Check, Request: policy.Request{Key: "k", Limit: new(limiter.PerMinute(1))}}).Encode())
	f.Add(EncodeBatch([][]byte{call, call}))
	set, err := policy.NewSet(policy.Policy{Name: "p", Key: []string{"jwt:sub | cookie:c | ip"}, Limits: []limiter.Limit{limiter.PerMinute(1)}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add((&Reply{Grant: policy.Grant{Decision: policy.NewPlan(&set.Policies()[0]).Decide(1, make([]limiter.Result, 1))}}).Append(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = DecodeBatch(data)
		_ = new(Answer).Decode(data)
		_ = new(Reply).Decode(data)
		var first, second Call
		if first.Decode(data) != nil {
			return
		}
		if err := second.Decode(first.Encode()); err != nil || second.Request.Key != first.Request.Key {
			t.Errorf("%+v does not survive encoding: %v", first, err)
		}
		_, _ = set.Apply(nil, &first.Request, policy.MatchOptions{})
	})
}

func TestLaterSettingsOfInlineLimits(t *testing.T) {
	t.Parallel()
	for _, limit := range []limiter.Limit{
		{Algorithm: limiter.TokenBucket, Count: 2_500_000, Burst: 105, Period: time.Second, Unit: limiter.Money, UnitName: "usd"},
		{Algorithm: limiter.FixedWindow, Count: 5, Period: time.Minute, Soft: true},
		{Algorithm: limiter.FixedWindow, Count: 5, Period: 24 * time.Hour, Align: limiter.AlignCalendar, Calendar: limiter.Day, StartsAt: 9 * time.Hour},
	} {
		sent := Call{Op: Check, Request: policy.Request{Key: "k", ID: "i", Limit: &limit}}
		got := Call{}
		if err := got.Decode(sent.Encode()); err != nil || !reflect.DeepEqual(got, sent) {
			t.Errorf("%v\n got %+v\nwant %+v", err, got.Request.Limit, limit)
		}
	}
}
