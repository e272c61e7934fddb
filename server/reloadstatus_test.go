package server

import (
	"strings"
	"testing"
)

func TestReadinessQuotesNoConfiguredValue(t *testing.T) {
	t.Parallel()
	f, _, put := followed(t, "")
	for _, header := range []string{`"X-Token: s3cret"`, `[{name: "X-Token: s3cret"}]`, `[{name: X-Token, value:s3cret}]`, `[{name: X-Token, value: *s3cret}]`} {
		put("policies: [{name: p, limits: [{algorithm: token_bucket, rate: 5/s}], exempt: [{header: " + header + "}]}]")
		f.reload("test")
		if got := f.reloads.condition().Detail; strings.Contains(got, "s3cret") || !strings.Contains(got, "murmurate.yaml") {
			t.Errorf("%s: %q", header, got)
		}
	}
}
