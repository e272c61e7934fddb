package httpapi

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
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
	b = httpsyntax.AppendBool(b, `{"allowed":`, d.Allowed)
	b = httpsyntax.AppendString(b, `,"policy":`, d.Policy)
	b = httpsyntax.AppendInt(b, `,"limit":`, d.Limit)
	b = httpsyntax.AppendInt(b, `,"remaining":`, d.Remaining)
	if cost {
		b = httpsyntax.AppendInt(b, `,"cost":`, d.Cost)
	}
	b = appendMillis(b, `,"retry_after_ms":`, d.RetryAfter)
	b = appendMillis(b, `,"reset_after_ms":`, d.ResetAfter)
	b = appendMillis(b, `,"delay_ms":`, d.Delay)
	b = httpsyntax.AppendPlain(b, `,"source":`, d.Source.String())
	if d.Cause != 0 {
		b = httpsyntax.AppendPlain(b, `,"cause":`, d.Cause.String())
	}
	b = httpsyntax.AppendBool(b, `,"shadow":`, d.Shadow)
	b = append(b, `,"denied_by":[`...)
	separator := ""
	for i := range d.Limits {
		if l := &d.Limits[i]; !l.Allowed && (d.Allowed || !l.Shadow) { // as Decision.DeniedBy
			b = httpsyntax.AppendString(b, separator, l.Name)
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
		b = httpsyntax.AppendString(b, `,"receipt":`, d.Receipt)
	}
	if d.CacheFor > 0 {
		b = httpsyntax.AppendInt(b, `,"cache_ms":`, d.CacheFor.Milliseconds()) // rounded down, unlike a wait
	}
	return append(b, '}')
}

// appendLimit appends the result of one limit as JSON.
func appendLimit(b []byte, l *policy.LimitResult) []byte {
	b = httpsyntax.AppendString(b, `{"name":`, l.Name)
	b = httpsyntax.AppendInt(b, `,"limit":`, l.Limit)
	if l.Capacity != l.Limit && l.Capacity > 0 {
		b = httpsyntax.AppendInt(b, `,"capacity":`, l.Capacity)
	}
	b = httpsyntax.AppendInt(b, `,"remaining":`, l.Remaining)
	b = httpsyntax.AppendBool(b, `,"allowed":`, l.Allowed)
	b = appendMillis(b, `,"retry_after_ms":`, l.RetryAfter)
	reset := l.ResetAfter
	if l.Lifetime { // also while it is unused
		reset = limiter.Never
	}
	b = appendMillis(b, `,"reset_after_ms":`, reset)
	b = appendMillis(b, `,"next_unit_ms":`, l.NextUnit)
	b = appendMillis(b, `,"window_ms":`, l.Window)
	if l.Details == nil {
		b = httpsyntax.AppendPlain(b, `,"unit":`, l.Unit.String())
	} else {
		b = appendDetails(b, l)
	}
	if l.Soft {
		b = append(b, `,"soft":true`...)
	}
	if l.Excess > 0 {
		b = httpsyntax.AppendInt(b, `,"excess":`, l.Excess)
	}
	if l.Cooling {
		b = append(b, `,"cooling":true`...)
	}
	return append(b, '}')
}

// appendDetails appends the unit, money and crossed thresholds of a limit that has Details.
func appendDetails(b []byte, l *policy.LimitResult) []byte {
	b = httpsyntax.AppendString(b, `,"unit":`, l.UnitLabel())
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

// appendMillis is small enough to inline, so its label is copied without a call.
func appendMillis(b []byte, label string, d time.Duration) []byte {
	return appendWait(append(b, label...), d)
}

// appendWait appends d in milliseconds, or -1 for limiter.Never. It rounds up, so that a
// client that waits that long has waited enough.
func appendWait(b []byte, d time.Duration) []byte {
	if d == limiter.Never {
		return append(b, "-1"...)
	}
	return httpsyntax.AppendDecimal(b, httpsyntax.Ceil(d, time.Millisecond))
}

// writeJSON answers 200 with v.
func writeJSON(w http.ResponseWriter, v any) {
	setJSONHeaders(w)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has gone
}

func setJSONHeaders(w http.ResponseWriter) {
	h := w.Header()
	h["Content-Type"] = httpsyntax.JSONType
	h["Cache-Control"] = httpsyntax.NoStore
}
