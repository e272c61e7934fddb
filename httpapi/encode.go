package httpapi

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// appendDecision appends d as JSON. It runs for every check and does not allocate.
func appendDecision(b []byte, d *policy.Decision) []byte {
	return appendDecisionWith(b, d, true, appendLimit)
}

// appendDecisionWith appends d as JSON. It includes the "cost" field if cost is set, and calls
// limit to append each limit.
func appendDecisionWith(b []byte, d *policy.Decision, cost bool, limit func([]byte, *policy.LimitResult) []byte) []byte {
	b = appendBool(b, `{"allowed":`, d.Allowed)
	b = appendString(b, `,"policy":`, d.Policy)
	b = appendInt(b, `,"limit":`, d.Limit)
	b = appendInt(b, `,"remaining":`, d.Remaining)
	if cost {
		b = appendInt(b, `,"cost":`, d.Cost)
	}
	b = appendMillis(b, `,"retry_after_ms":`, d.RetryAfter)
	b = appendMillis(b, `,"reset_after_ms":`, d.ResetAfter)
	b = appendMillis(b, `,"delay_ms":`, d.Delay)
	b = appendPlain(b, `,"source":`, d.Source.String())
	b = appendBool(b, `,"shadow":`, d.Shadow)
	b = append(b, `,"denied_by":[`...)
	separator := ""
	for i := range d.Limits {
		if l := &d.Limits[i]; !l.Allowed && (d.Allowed || !l.Shadow) { // as Decision.DeniedBy
			b = appendString(b, separator, l.Name)
			separator = ","
		}
	}
	b = append(b, `],"limits":[`...)
	separator = ""
	for i := range d.Limits {
		b = append(b, separator...)
		b = limit(b, &d.Limits[i])
		separator = ","
	}
	b = append(b, ']')
	if d.Repeated {
		b = append(b, `,"repeated":true`...)
	}
	if d.Receipt != "" {
		b = appendString(b, `,"receipt":`, d.Receipt)
	}
	return append(b, '}')
}

// appendLimit appends the result of one limit as JSON.
func appendLimit(b []byte, l *policy.LimitResult) []byte {
	b = appendString(b, `{"name":`, l.Name)
	b = appendInt(b, `,"limit":`, l.Limit)
	b = appendInt(b, `,"remaining":`, l.Remaining)
	b = appendBool(b, `,"allowed":`, l.Allowed)
	b = appendMillis(b, `,"retry_after_ms":`, l.RetryAfter)
	reset := l.ResetAfter
	if l.Lifetime { // also while it is unused
		reset = limiter.Never
	}
	b = appendMillis(b, `,"reset_after_ms":`, reset)
	b = appendMillis(b, `,"next_unit_ms":`, l.NextUnit)
	b = appendMillis(b, `,"window_ms":`, l.Window)
	if l.Details == nil {
		b = appendPlain(b, `,"unit":`, l.Unit.String())
	} else {
		b = appendDetails(b, l)
	}
	if l.Soft {
		b = append(b, `,"soft":true`...)
	}
	if l.Excess > 0 {
		b = appendInt(b, `,"excess":`, l.Excess)
	}
	if l.Cooling {
		b = append(b, `,"cooling":true`...)
	}
	return append(b, '}')
}

// appendDetails appends the unit, money and crossed thresholds of a limit that has Details.
func appendDetails(b []byte, l *policy.LimitResult) []byte {
	b = appendString(b, `,"unit":`, l.UnitLabel())
	if l.Unit == limiter.Money {
		b = appendMoney(b, l)
	}
	return appendList(b, `,"crossed":`, l.Thresholds())
}

// addFields adds fields, which may be nil, to the JSON object at the end of b.
func addFields(b, fields []byte) []byte {
	if fields == nil {
		return b
	}
	return append(append(append(b[:len(b)-1], ','), fields...), '}')
}

func appendBool(b []byte, label string, v bool) []byte {
	return strconv.AppendBool(append(b, label...), v)
}

// appendInt and appendMillis are small enough to inline, so their labels are copied without a call.
func appendInt(b []byte, label string, v int64) []byte {
	return appendDecimal(append(b, label...), v)
}

func appendMillis(b []byte, label string, d time.Duration) []byte {
	return appendWait(append(b, label...), d)
}

// appendDecimal appends v. Many numbers of a decision are 0 or 1.
func appendDecimal(b []byte, v int64) []byte {
	if 0 <= v && v <= 9 {
		return append(b, '0'+byte(v))
	}
	return strconv.AppendInt(b, v, 10)
}

// appendWait appends d in milliseconds, or -1 for limiter.Never. It rounds up, so that a
// client that waits that long has waited enough.
func appendWait(b []byte, d time.Duration) []byte {
	if d == limiter.Never {
		return append(b, "-1"...)
	}
	return appendDecimal(b, ceil(d, time.Millisecond))
}

// ceil returns d in whole units, rounded up.
func ceil(d, unit time.Duration) int64 {
	n := int64(d / unit)
	if d%unit > 0 {
		n++
	}
	return n
}

// appendString appends label and then s, quoted as encoding/json would. Names need no
// escaping, so they are only copied.
func appendString(b []byte, label, s string) []byte {
	if isPlain(s) {
		return appendPlain(b, label, s)
	}
	quoted, _ := json.Marshal(s) // a string cannot fail
	return append(append(b, label...), quoted...)
}

// appendPlain is appendString for a string that is known to need no escaping.
func appendPlain(b []byte, label, s string) []byte {
	return append(append(append(append(b, label...), '"'), s...), '"')
}

// isPlain reports whether s needs no escaping in JSON or in a structured header.
func isPlain(s string) bool {
	for i := range len(s) {
		if !plainBytes[s[i]] {
			return false
		}
	}
	return true
}

var plainBytes = func() (plain [256]bool) {
	for c := ' '; c <= '~'; c++ {
		plain[c] = c != '"' && c != '\\' && c != '<' && c != '>' && c != '&'
	}
	return plain
}()
