package transport

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// sampleCooldowns are calls of which some limits have a cool-down.
func sampleCooldowns(t testing.TB) []*limiter.Call {
	t.Helper()
	limits := sampleLimits(t)
	take := callOf(limits[:3])
	patient := callOf(limits[2:4])
	take.Op = limiter.Take
	take.Charges[0].Cooldown = 1
	take.Charges[2].Cooldown = limiter.MaxCooldown
	take.Charges[2].Extend = true
	patient.Patient = true
	patient.Charges[1].Cooldown = time.Minute
	hold := sampleHolds()[0]
	hold.Charges[0].Cooldown = time.Hour
	hold.Charges[0].Extend = true
	acquired := sampleLeases()[0]
	receipted := sampleReceipts()[0]
	acquired.Charges[0].Cooldown = time.Hour
	receipted.Charges[0].Cooldown = time.Hour
	return []*limiter.Call{take, patient, hold, acquired, receipted}
}

func TestCooldownsSurviveTheWire(t *testing.T) {
	t.Parallel()
	var space callBuffer
	var z limiter.LimitReader
	for _, want := range append(sampleCooldowns(t), callOf(sampleLimits(t))) { // the last reuses the buffer of the others
		body, err := appendCall(nil, want)
		if err != nil {
			t.Fatal(err)
		}
		if !space.decode(appendCooldowns(body, want), &z) || !sameCall(&space.call, want) {
			t.Errorf("got %+v, want %+v", space.call, *want)
		}
	}
}

// A call without cooldowns is encoded as it was before they existed.
func TestCallWithoutCooldowns(t *testing.T) {
	t.Parallel()
	c := call(1, 1)
	c.Patient = true
	c.Charges[0].Extend = true
	body, err := appendCall(nil, c)
	if err != nil {
		t.Fatal(err)
	}
	if with := appendCooldowns(bytes.Clone(body), c); !bytes.Equal(with, body) {
		t.Errorf("%x became %x", body, with)
	}
}

func TestInvalidCooldownsAreRejected(t *testing.T) {
	t.Parallel()
	c := call(1, 1)
	plain, err := appendCall(nil, c)
	if err != nil {
		t.Fatal(err)
	}
	ending := func(how byte, written ...uint64) []byte {
		body := append(bytes.Clone(plain), how)
		body[0] |= flagCooldowns
		for _, w := range written {
			body = binary.AppendUvarint(body, w)
		}
		return body
	}
	const minute = uint64(time.Minute) << 1
	var z limiter.LimitReader
	var space callBuffer
	if !space.decode(ending(flagPatient, minute|extendBit), &z) {
		t.Fatal("what the rows below differ from is not valid")
	}
	for name, body := range map[string][]byte{
		"none":              ending(0, 0),
		"extend alone":      ending(0, extendBit),
		"longer than any":   ending(0, uint64(limiter.MaxCooldown+1)<<1),
		"the largest":       ending(0, 1<<64-1),
		"unknown flag":      ending(2, minute),
		"one missing":       ending(0),
		"one too many":      ending(0, minute, minute),
		"neither":           append(bytes.Clone(plain[:0]), plain[0]|flagCooldowns),
		"flag of the op":    append([]byte{plain[0] | flagCooldowns}, plain[1:]...),
		"cool-downs, no op": append([]byte{byte(limiter.Settle+1) | flagCooldowns}, ending(0, minute)[1:]...),
	} {
		if space.decode(body, &z) {
			t.Errorf("%s: accepted as %+v", name, space.call)
		}
	}
}

// Release 0.7 would clear the counter too. It refuses every flag above flagBans.
func TestAResetOfOnlyACooldownHasAFlagOfItsOwn(t *testing.T) {
	t.Parallel()
	c := call(1, 1)
	c.Op = limiter.Reset
	c.Charges[0].Limit.Name = "" // it is not sent
	c.Charges[0].Cost = 0
	c.Charges[0].Cooldown = time.Hour
	c.Charges[0].CooldownOnly = true
	plain, err := appendCall(nil, c)
	if err != nil {
		t.Fatal(err)
	}
	body := appendCooldowns(bytes.Clone(plain), c)
	flags := &body[len(plain)]
	var z limiter.LimitReader
	var space callBuffer
	if *flags <= flagPatient|flagBans || !space.decode(body, &z) || !sameCall(&space.call, c) {
		t.Errorf("%x became %+v", body, space.call)
	}
	*flags &^= flagEndsBans
	if space.decode(body, &z) {
		t.Error("it is accepted without the flag")
	}
}
