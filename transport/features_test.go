package transport

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// sampleFeatures returns a call for each feature of protocol version 8, by a word of its name.
func sampleFeatures() map[string]*limiter.Call {
	calls := make(map[string]*limiter.Call)
	for name, change := range map[string]func(*limiter.Charge){
		"money": func(c *limiter.Charge) {
			c.Limit.Unit = limiter.Money
			c.Limit.UnitName = "usd"
		},
		"soft":      func(c *limiter.Charge) { c.Limit.Soft = true },
		"notify_at": func(c *limiter.Charge) { c.Limit.NotifyAt = limiter.Thresholds{1, 2, 3, 4, 5, 6, 7, 100} },
		"lifetime":  func(c *limiter.Charge) { c.Limit.Calendar = limiter.Lifetime },
		"anchor":    func(c *limiter.Charge) { c.Limit.Anchor = 7 },
		"starts_at": func(c *limiter.Charge) { c.Limit.StartsAt = 9 * time.Hour },
		"covers": func(c *limiter.Charge) {
			c.Cooldown = time.Minute
			c.CooldownOnly = true
		},
		"growing": func(c *limiter.Charge) {
			c.Cooldown = time.Minute
			c.Escalation = &limiter.Escalation{Then: []time.Duration{time.Hour, 2 * time.Hour}, ForgetAfter: time.Second}
		},
		"pause": func(*limiter.Charge) {},
	} {
		l := limiter.Limit{Algorithm: limiter.Quota, Count: 5, Period: time.Hour, Align: limiter.AlignCalendar, Calendar: limiter.Week}
		calls[name] = &limiter.Call{Charges: []limiter.Charge{{Limit: &l}}}
		change(&calls[name].Charges[0])
	}
	calls["pause"].Op = limiter.Pause
	calls["pause"].TTL = time.Second
	return calls
}

func TestFeaturesSurviveTheWire(t *testing.T) {
	t.Parallel()
	var space callBuffer
	for name, want := range sampleFeatures() {
		body, err := encodeCall(nil, want, maxProtocol)
		if err != nil || !space.decode(body, new(zoneCache)) || !sameCall(&space.call, want) {
			t.Errorf("%s became %+v (%v)", name, space.call, err)
		}
		for n := range body {
			if space.decode(body[:n], new(zoneCache)) {
				t.Errorf("%s: accepted %d of %d bytes", name, n, len(body))
			}
		}
	}
}

func TestOldPeerErrorNamesTheFeature(t *testing.T) {
	t.Parallel()
	_, c := pair(t, ServerOptions{Handler: new(spendings)}, oldPeer(minProtocol))
	for name, call := range sampleFeatures() {
		if _, err := ask(c, time.Minute, call); !errors.Is(err, ErrOldPeer) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	labeled := call(1, 2)
	labeled.Charges[0].Limit.Unit = limiter.Custom
	labeled.Charges[0].Limit.UnitName = "images"
	if _, err := ask(c, time.Minute, labeled); err != nil {
		t.Errorf("a label: %v", err)
	}
}

func TestOldPeerIsSentNoExcess(t *testing.T) {
	t.Parallel()
	whole := limiter.Result{Allowed: true, Crossed: 5, Excess: 300}
	for protocol, want := range map[uint8]limiter.Result{protocolV7: {Allowed: true}, protocolV8: whole} {
		results := []limiter.Result{whole}
		got := limiter.Result{Excess: 1}
		(&conn{protocol: protocol}).downgrade(Verdict{}, results)
		decodeResult(&codec.Reader{Rest: appendResult(nil, &results[0])}, &got)
		if got != want {
			t.Errorf("protocol %d: %+v", protocol, got)
		}
	}
}

func TestOldPeerIsSentNoRepeatedSettlement(t *testing.T) {
	t.Parallel()
	for protocol, want := range map[uint8]byte{minProtocol: flagAllowed, protocolV7: flagRepeated} {
		results := []limiter.Result{{Allowed: true, Repeated: true}}
		(&conn{protocol: protocol}).downgrade(Verdict{}, results)
		if got := appendResult(nil, &results[0])[0]; got != want {
			t.Errorf("protocol %d: flags %d, want %d", protocol, got, want)
		}
	}
}

func TestOldPeerIsSentNoPriority(t *testing.T) {
	t.Parallel()
	var space callBuffer
	c := callOf(sampleLimits(t))
	c.ID = limiter.CallID{Lo: 1}
	c.Charges[1].LowPriority = true
	for protocol := uint8(minProtocol); protocol <= maxProtocol; protocol++ {
		body, err := encodeCall(nil, c, protocol)
		if err != nil || !space.decode(body, new(zoneCache)) || space.charges[0].LowPriority || space.charges[1].LowPriority != (protocol >= protocolV8) {
			t.Errorf("protocol %d: %+v (%v)", protocol, space.call.Charges, err)
		}
	}
}
