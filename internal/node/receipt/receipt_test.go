package receipt

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func signer(key string) *Signer { return NewSigner(token.NewSigner([]byte(key))) }

// sample is a receipt of two policies.
func sample() *Receipt {
	return &Receipt{
		ID:      limiter.ReceiptID{Hi: math.MaxUint64, Lo: 1},
		Expires: time.UnixMilli(1_700_000_000_123),
		Node:    "host-7381",
		Parts: []Part{
			{Policy: "tokens", Conserve: true, Subject: limiter.Subject{Hi: 3, Lo: math.MaxUint64}, Place: Owner, Charged: 100,
				Limits: []limiter.Limit{limiter.PerMinute(30_000).WithName("minute"), {
					Name: "month", Algorithm: limiter.FixedWindow, Count: limiter.MaxCount, Period: 30 * 24 * time.Hour,
					Align: limiter.AlignCalendar, Calendar: limiter.Month, Anchor: 31, Zone: time.UTC, Unit: limiter.Tokens, Durable: true,
				}}},
			{Policy: "seen", Shadow: true, Subject: limiter.Subject{Lo: 5}, Place: Share, Charged: 0,
				Limits: []limiter.Limit{limiter.PerSecond(5).WithName("seen").WithAlgorithm(limiter.SlidingLog)}},
		},
	}
}

// priced is a receipt with money, thresholds and a label.
func priced() *Receipt {
	r := sample()
	p := &r.Parts[0]
	p.Limits[0].Unit = limiter.Custom
	p.Limits[0].UnitName = "images"
	l := &p.Limits[1]
	l.Unit = limiter.Money
	l.UnitName = "usd"
	l.Soft = true
	l.NotifyAt = limiter.Thresholds{80, 1000}
	l.StartsAt = 9 * time.Hour
	p.Quote = &policy.Quote{Per: 1e6, Items: []policy.QuoteItem{{Name: "input", Price: 150_000, Units: 700}, {Name: "audio", Price: policy.NoPrice}}}
	p.Client = Client{Fingerprint: limiter.Subject{Hi: 9, Lo: 8}, Key: strings.Repeat("ü", 512)}
	return r
}

func TestOpenReturnsWhatWasSigned(t *testing.T) {
	t.Parallel()
	none := &Receipt{ID: limiter.ReceiptID{Lo: 1}, Expires: time.UnixMilli(5), Parts: []Part{}}
	for _, r := range []*Receipt{sample(), priced(), none} {
		text, err := signer("key").Sign(r)
		if err != nil {
			t.Fatal(err)
		}
		got, err := signer("key").Open(text, r.Expires.Add(-1))
		if err != nil || !reflect.DeepEqual(got, r) {
			t.Errorf("%+v became %+v, %v", r, got, err)
		}
	}
}

func TestOpenRefuses(t *testing.T) {
	t.Parallel()
	r := sample()
	s := signer("key")
	good, err := s.Sign(r)
	if err != nil {
		t.Fatal(err)
	}
	tokens := token.NewSigner([]byte("key"))
	whole, err := r.encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		why  string
		text string
		now  time.Time
		want error
	}{
		{"in time", good, r.Expires.Add(-time.Millisecond), nil},
		{"too late", good, r.Expires, ErrExpired},
		{"forged", good[:len(good)-1] + "A", time.Time{}, ErrInvalid},
		{"nothing", "", time.Time{}, ErrInvalid},
		{"a lease", tokens.Sign(token.Lease, whole), time.Time{}, ErrInvalid},
		{"of a later version", tokens.Sign(token.Receipt, append([]byte{version + 1}, whole[1:]...)), time.Time{}, ErrInvalid},
		{"with something behind", tokens.Sign(token.Receipt, append(whole[:len(whole):len(whole)], 0)), time.Time{}, ErrInvalid},
	} {
		if _, err := s.Open(row.text, row.now); !errors.Is(err, row.want) {
			t.Errorf("%s: %v, want %v", row.why, err, row.want)
		}
	}
	if _, err := signer("another key").Open(good, time.Time{}); !errors.Is(err, ErrInvalid) {
		t.Errorf("another cluster's: %v", err)
	}
	for n := range whole {
		if _, err := s.Open(tokens.Sign(token.Receipt, whole[:n]), time.Time{}); !errors.Is(err, ErrInvalid) {
			t.Errorf("cut to %d bytes: %v", n, err)
		}
	}
}

func TestWhatFitsAReceipt(t *testing.T) {
	t.Parallel()
	part := sample().Parts[0]
	part.Limits = nil
	for i := range limiter.MaxCharges {
		l := limiter.PerDay(limiter.MaxCount).WithBurst(limiter.MaxCount)
		part.Limits = append(part.Limits, l.WithName(fmt.Sprint(strings.Repeat("n", 62), i)))
	}
	r := sample()
	r.Parts = []Part{part}
	text, err := signer("key").Sign(r)
	if err != nil || len(text) > token.MaxBytes {
		t.Errorf("a policy of %d limits: %d bytes, %v", limiter.MaxCharges, len(text), err)
	}
	r.Parts = []Part{part, part, part}
	if _, err := signer("key").Sign(r); !errors.Is(err, ErrTooLong) {
		t.Errorf("three of them: %v", err)
	}
	r.Parts = make([]Part, 300)
	if _, err := signer("key").Sign(r); !errors.Is(err, ErrTooLong) {
		t.Errorf("300 policies: %v", err)
	}
	local := part.Limits[0]
	local.Algorithm = limiter.FixedWindow
	local.Burst = 0
	local.Align = limiter.AlignCalendar
	local.Calendar = limiter.Day
	local.Zone = time.Local
	r.Parts = []Part{{Limits: []limiter.Limit{local}}}
	if _, err := signer("key").Sign(r); err == nil || !strings.Contains(err.Error(), "time zone") {
		t.Errorf("the zone of this machine: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	b, err := sample().encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Add([]byte{version})
	f.Add([]byte{})
	s := signer("key")
	f.Fuzz(func(t *testing.T, b []byte) {
		r, ok := s.decode(b)
		if !ok {
			return
		}
		again, err := r.encode()
		if errors.Is(err, ErrTooLong) {
			return // Open rejects a token of this length
		}
		if err != nil {
			t.Fatalf("%+v was read, and cannot be written: %v", r, err)
		}
		if same, ok := s.decode(again); !ok || !reflect.DeepEqual(same, r) {
			t.Errorf("%+v became %+v", r, same)
		}
	})
}

func TestNamedCostsAreKept(t *testing.T) {
	t.Parallel()
	r := sample()
	r.Parts[0].Costs = []Cost{{Name: "minute", Unit: "requests", Charged: 1}, {Name: "input_tokens", Charged: limiter.MaxCount}}
	text, err := signer("key").Sign(r)
	if err != nil {
		t.Fatal(err)
	}
	got, err := signer("key").Open(text, r.Expires.Add(-1))
	if err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("%+v became %+v, %v", r, got, err)
	}
}

// This release and release 0.7 settle each other's receipts. The text was signed by release 0.7.
func TestReceiptKeepsItsFormat(t *testing.T) {
	t.Parallel()
	const released = "AgH__________wEAAAAAAAAA-9CV_7yxAAlob3N0LTczODECAwAAAAAAAAD__________0FkBnRva2VucwIGbWludXRlAAEAsOoBgLCdwt8BAAVtb250aAIDgYCAmqbqr-MBgICIupCtzQQABR8DVVRDAAAAAAAAAAAFAAAAAAAAAIIABHNlZW4BBHNlZW4ABQAFgJTr3AMA8p8GXBXN-wuaAUlihOXhIw"
	if text, err := signer("key").Sign(sample()); err != nil || text != released {
		t.Errorf("signed %q, %v", text, err)
	}
	got, err := signer("key").Open(released, sample().Expires.Add(-1))
	if err != nil || !reflect.DeepEqual(got, sample()) {
		t.Errorf("opened %+v, %v", got, err)
	}
}

func TestRecordedAndCheckTimeAreKept(t *testing.T) {
	t.Parallel()
	for i := range sample().Parts {
		r := sample()
		r.Parts[i].Recorded = true
		checked := r.Expires.Add(-limiter.ReceiptLife + 700*time.Microsecond)
		r.Expires = checked.Add(limiter.ReceiptLife)
		text, err := signer("key").Sign(r)
		if err != nil {
			t.Fatal(err)
		}
		got, err := signer("key").Open(text, checked)
		if err != nil || !reflect.DeepEqual(got.Parts, r.Parts) {
			t.Fatalf("%+v became %+v, %v", r, got, err)
		}
		at := time.Unix(0, got.CheckedAt())
		if got.CheckedAt() != r.CheckedAt() || at.Before(checked) || at.UnixMilli() != checked.UnixMilli() {
			t.Errorf("a check at %v is dated %v", checked, at)
		}
	}
}
