package accesslog

import (
	"strings"
	"time"
)

// cloudFrontNames are fields that only CloudFront logs, in the form that normalize returns.
// Its users can choose the fields, so any one of them may be missing.
var cloudFrontNames = strings.Fields(`xedgelocation xedgerequestid xedgeresulttype xedgeresponseresulttype
	xedgedetailedresulttype xhostheader flestatus fleencryptedfields csprotocolversion sccontentlen scrangestart`)

// decodeCloudFront removes the percent-encoding that CloudFront adds to every value, whether
// it writes W3C or JSON. A client's %20 is logged as %2520.
func (e *entry) decodeCloudFront() {
	for r, value := range e.values {
		if role(r) == rolePath || role(r) == roleQuery {
			e.values[r] = decodeCloudFrontTarget(value)
		} else {
			e.values[r] = decodePercents(value)
		}
	}
	for _, fields := range [...][]Field{e.record.Headers, e.record.Attrs} {
		for i := range fields {
			fields[i].Value = decodePercents(fields[i].Value)
		}
	}
	e.unit = time.Second // of time-taken
}

// decodePercents also decodes the \x20 that CloudFront writes in x-forwarded-for.
func decodePercents(s string) string { return unescapeHex(unescape(s), "%") }

// decodeCloudFrontTarget decodes only the bytes that CloudFront encodes. Any other escape, such
// as %2F or %26, is the client's own, and decoding it would split a segment or a parameter.
func decodeCloudFrontTarget(s string) string {
	if !strings.Contains(s, "%") {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		c, ok := hexAfter(s[i:], "%", 2)
		if ok && (c <= ' ' || c >= 0x7f || strings.ContainsRune("<>\"#%{}|\\^~[]`'", c)) {
			b = append(b, byte(c))
			i += 2
		} else {
			b = append(b, s[i])
		}
	}
	return string(b)
}
