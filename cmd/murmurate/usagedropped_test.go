package main

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/policy"
)

func TestUsageThatLacksDroppedPeriodsHasItsOwnExitCode(t *testing.T) {
	t.Parallel()
	read := func(context.Context, policy.UsageQuery) (policy.UsagePage, error) {
		since := time.Date(2026, time.November, 3, 0, 0, 0, 0, time.UTC)
		return policy.UsagePage{Rows: []policy.UsageRow{endedRow("acme")}, CompleteSince: since}, nil
	}
	for _, f := range listFormats {
		var stdout strings.Builder
		sh := &shell{stdout: &stdout, stderr: io.Discard}
		err := sh.printUsage(t.Context(), read, policy.UsageQuery{}, f.encoder("plan"))
		if exitCode(&actionError{err}) != exitDropped || !strings.HasSuffix(err.Error(), "--ended-since 2026-11-03") {
			t.Errorf("%s: %v", f, err)
		}
		if !strings.Contains(stdout.String(), "acme") || (f != "table" && !parses(f, stdout.String())) {
			t.Errorf("%s lacks its rows: %s", f, &stdout)
		}
	}
}
