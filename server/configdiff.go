package server

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/auditlog"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/policy"
)

// compare says what would happen if the server were given next.
func (s *Server) compare(next diff.Outline) diff.Diff {
	return diff.Compare(diff.NewOutline(*s.settings.Load(), s.node.Policies()), next)
}

var errLacksPoliciesDir = &policy.InputError{
	Field:  "policies_dir",
	Detail: "the node gets it from its environment or flags: set MURMURATE_POLICIES_DIR to the directory of the new policies",
}

// compareConfig answers POST /v1/config/diff.
func (s *Server) compareConfig(next diff.Outline) (diff.Diff, error) {
	if fixed := s.options.Policies; fixed != nil { // a reload ignores the file's policies too
		next = diff.NewOutline(next.Settings, fixed)
	} else if diff.LacksPoliciesDir(*s.settings.Load(), next.Settings) {
		return diff.Diff{}, errLacksPoliciesDir
	}
	changes := s.compare(next)
	changes.AddVerdict((*node.Node)(s.node).Verdict(context.Background(), *s.settings.Load(), &next))
	return changes, nil
}

// maxLoggedChanges bounds each kind of line that a reload logs about its comparison.
const maxLoggedChanges = 50

// logDiff logs the comparison that a reload has made.
func logDiff(log *slog.Logger, d diff.Diff) {
	ctx := context.Background()
	omitted := 0
	first := func(n int) int {
		omitted += max(n-maxLoggedChanges, 0)
		return min(n, maxLoggedChanges)
	}

	applied := slices.DeleteFunc(slices.Clone(d.Changes), func(c diff.Change) bool { return c.Restart })
	for _, c := range applied[:first(len(applied))] {
		auditlog.Write(ctx, log, slog.LevelInfo, "configuration changed", "change", c.String())
	}

	// The node has logged these itself, as it does for any caller of SetPolicies.
	isLogged := func(l diff.Loss) bool { return l.Durable && (l.Setting == "" || (!l.Possible && !l.Restart)) }
	losses := slices.DeleteFunc(slices.Clone(d.Losses), isLogged)
	for _, l := range losses[:first(len(losses))] {
		logLoss(log, &l)
	}

	warnings := slices.DeleteFunc(slices.Clone(d.Warnings), func(w diff.Warning) bool { return w.Durable }) // likewise
	for _, w := range warnings[:first(len(warnings))] {
		log.Warn("check this change", "policy", w.Policy, "problem", w.Problem, "fix", w.Fix)
	}
	if omitted > 0 {
		auditlog.Write(ctx, log, slog.LevelInfo, "further changes omitted", "omitted", omitted)
	}
	if names := diff.NeedRestart(d.Changes); len(names) > 0 {
		log.Warn("changed settings need a restart to take effect", "settings", strings.Join(names, ", "))
	}
}

// logLoss logs a loss that is not durable, or that a setting outside the policies causes.
func logLoss(log *slog.Logger, l *diff.Loss) {
	warn := func(message string) {
		log.Warn(message, "setting", l.Setting, "policy", l.Policy, "limit", l.Limit, "problem", l.Problem, "fix", l.Fix)
	}
	switch {
	case l.Restart && l.Possible:
		warn("a restart may lose some counts")
	case l.Restart:
		warn("a restart would lose counts")
	case l.Durable && l.Possible:
		warn("a durable limit may have lost some counts")
	case l.Possible:
		log.Info("a limit may have new counters for some keys", "policy", l.Policy, "limit", l.Limit, "problem", l.Problem)
	default:
		log.Info("a limit has new counters", "policy", l.Policy, "limit", l.Limit, "problem", l.Problem)
	}
}
