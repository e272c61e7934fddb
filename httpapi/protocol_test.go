package httpapi

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
)

const redacted = wire.Redacted

// The other tests use these constants, so they would not notice a change that breaks clients.
func TestPathsHeadersAndBoundsAreAsReleased(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ got, want any }{
		{adjustPath, "/v1/adjust"},
		{checkPath, "/v1/check"},
		{gatewayPath, "/gateway"},
		{livePath, "/livez"},
		{policiesPath, "/v1/policies"},
		{purgePath, "/v1/counters/{origin}"},
		{readyPath, "/readyz"},
		{topPath, "/v1/top"},
		{usagePath, "/v1/usage"},

		{deny5xxHeader, "X-Murmurate-Deny-5xx"},
		{gatewayBodyHeader, "X-Ratelimit-Body"},
		{gatewayStatus, "X-Ratelimit-Status"},
		{tokenHeader, "X-Murmurate-Token"},

		{csvEndMark, "\x00end of usage\x00"},
		{exampleAdmit, `{"request":{"method":"GET","path":"/orders","peer":"203.0.113.9"}}`},
		{examplePause, `{"policy":"provider","key":"account:7","for_ms":2000}`},
		{ndjsonType, "application/x-ndjson"},

		{defaultGatewayWait, 15 * time.Millisecond},
		{maxBatch, 1000},
		{maxBody, 1 << 20},
	} {
		if c.got != c.want {
			t.Errorf("%v has become %v", c.want, c.got)
		}
	}
}

// decisionJSON has the fields of a decision that the tests read.
type decisionJSON struct {
	Allowed   bool                    `json:"allowed"`
	Policy    string                  `json:"policy"`
	Limit     int64                   `json:"limit"`
	Remaining int64                   `json:"remaining"`
	Cost      int64                   `json:"cost"`
	Source    string                  `json:"source"`
	DeniedBy  []string                `json:"denied_by"`
	Limits    []struct{ Name string } `json:"limits"`
}

// readExplanation has the fields of an explanation that the tests read.
type readExplanation struct {
	Policy  string   `json:"policy"`
	Applies bool     `json:"applies"`
	Because string   `json:"because"`
	Key     string   `json:"key"`
	KeyFrom []string `json:"key_from"`
	Cost    int64    `json:"cost"`
}
