package httpapi

import (
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/auditlog"
	"github.com/murmurate/murmurate/policy"
)

// audit logs a change and who requested it.
func (a *API) audit(r *http.Request, level slog.Level, message string, attrs ...any) {
	who := []any{"caller", a.caller.Name}
	if client, known := a.client.Of(r); known {
		who = append(who, "client", client.String())
	}
	who = append(who, "remote", r.RemoteAddr)
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		who = append(who, "certificate", r.TLS.VerifiedChains[0][0].Subject.String())
	}
	auditlog.Write(r.Context(), a.log, level, message, slices.Concat(attrs, who)...)
}

// auditOutcome is audit for a change that may have failed with err.
func (a *API) auditOutcome(r *http.Request, message string, err error, attrs []any) {
	if err != nil {
		a.audit(r, slog.LevelWarn, message, append(attrs, "error", err)...)
	} else {
		a.audit(r, slog.LevelInfo, message, attrs...)
	}
}

// summedUp counts a change that applications make all day. It returns true if the caller has made so
// many that the change goes into a sum, and gets no line of its own. amounts may be nil.
func (a *API) summedUp(message, policyName string, amounts policy.Costs) bool {
	return a.routine.Absorb(auditlog.Kind{Message: message, Policy: policyName, Caller: a.caller.Name}, amounts)
}

// FlushAuditLog writes what [Options.Logger] still lacks. If applications pause keys or add usage often, the
// API sums those calls up once a minute. Call FlushAuditLog after the server has stopped, to keep the last sums.
func (a *API) FlushAuditLog() { a.routine.Flush() }

// targetLogAttrs returns the log attributes of a target: its policy, the fingerprint of its key,
// and the fingerprints of the keys that the policy derives from it, such as
// header:x-api-key=KEY.
func (a *API) targetLogAttrs(t *policy.Target) []any {
	attrs := []any{"policy", t.Policy}
	set, err := a.setWith(t.Policy)
	if err != nil {
		return attrs
	}
	keys, _ := set.TargetKeys(t) // none if a reload has just removed the policy
	var prints []string
	for _, key := range keys {
		if fp, err := a.node.Fingerprint(t.Policy, key); err == nil && !slices.Contains(prints, fp) {
			prints = append(prints, fp)
		}
	}
	if len(prints) > 0 {
		attrs = append(attrs, "fingerprint", prints[0])
	}
	if len(prints) > 1 {
		attrs = append(attrs, "derived_fingerprints", strings.Join(prints[1:], ","))
	}
	return attrs
}
