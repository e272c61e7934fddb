package config

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/murmurate/murmurate/policy"
)

// problem is an error or warning whose file and line are not yet resolved.
type problem struct {
	path, detail string
	other        string // the path of a conflicting setting, if any
}

// validator checks the values of a Config, alone and against each other.
type validator struct {
	*Config
	// origin records which values could not be decoded. They cause no further errors.
	*origin
	files    *files
	problems []problem
	warnings []problem
	exposed  []string // the paths of the listeners that are not on loopback
}

// validate returns the errors and the warnings about the values of c.
func (c *Config) validate(o *origin, f *files) (problems, warnings []problem) {
	v := &validator{Config: c, origin: o, files: f}
	v.node()
	v.http()
	v.cluster()
	v.redis()
	v.grpc()
	v.certificates()
	v.secrets()
	v.valuelessProtections()
	v.paths()
	v.hiddenValues()
	v.listeners()
	v.limiter()
	v.log()
	v.tracing()
	v.webhook()
	set := v.policySet()
	if set != nil && len(v.problems) == 0 {
		v.warnings = append(v.warnings, c.policyWarnings(set)...)
		v.unmatchedScopes(set)
		v.production(set)
	}
	return v.problems, v.warnings
}

// policySet reports the errors in the policies, and returns them compiled if that is possible.
func (v *validator) policySet() *policy.Set {
	if room := v.doc.room; room != nil && !room.Has(v.doc.compiledBytes()) {
		if hasErrors := len(v.doc.faults)+len(v.problems) > 0; !hasErrors {
			v.report("policies", "%s", room.Refusal())
		}
		return nil
	}
	set, faults := v.policies(v.origin)
	for _, f := range faults {
		if !v.unsound(f.Field) && len(v.problems) <= maxFaults {
			v.problems = append(v.problems, problem{f.Field, f.Detail, f.Other})
		}
	}
	return set
}

func (v *validator) warn(path, detail string) {
	v.warnings = append(v.warnings, problem{path: path, detail: detail})
}

func (v *validator) report(path, format string, args ...any) {
	if !v.unsound(path) {
		v.problems = append(v.problems, problem{path: path, detail: fmt.Sprintf(format, args...)})
	}
}

// sound reports whether all of paths were decoded without error.
func (v *validator) sound(paths ...string) bool { return !slices.ContainsFunc(paths, v.unsound) }

// oneOf reports a value that is none of choices.
func (v *validator) oneOf(path, value string, choices ...string) {
	if err := choose(value, choices...); err != nil {
		v.report(path, "%v", err)
	}
}

func (v *validator) node() {
	if name := v.Node.Name; name != "" && (len(name) > maxNodeName || !hostName.MatchString(name)) {
		v.report("node.name", "must be at most %d letters, digits, '.', '_' or '-', beginning with a letter or digit, got %q",
			maxNodeName, printable(name))
	}
	if zone := v.Node.Zone; len(zone) > maxZone || !utf8.ValidString(zone) || strings.ContainsFunc(zone, func(r rune) bool { return !unicode.IsPrint(r) }) {
		v.report("node.zone", "must be at most %d bytes of printable text, got %q", maxZone, printable(zone))
	}
	if d := v.Node.ShutdownTimeout; d != 0 && (d < minShutdownTimeout || d > maxShutdownTimeout) {
		v.report("node.shutdown_timeout", "must be %v to %v, got %v", minShutdownTimeout, maxShutdownTimeout, d)
	}
}

// A shorter shutdown could not both finish the checks in flight and give up the node's vote.
const minShutdownTimeout, maxShutdownTimeout = 5 * time.Second, time.Hour

// maxNodeName keeps a node's gossip metadata within memberlist's 512 bytes.
const maxNodeName = 128

// maxZone is the longest node.zone, in bytes.
const maxZone = 128

func (v *validator) headers() {
	list := v.HTTP.Headers
	seen := make(map[string]bool)
	for i, dialect := range list {
		path := fmt.Sprintf("http.headers[%d]", i)
		v.oneOf(path, dialect, dialects...)
		switch other := func(d string) bool { return d != noDialect }; {
		case seen[dialect]:
			v.report(path, "%q is listed twice", printable(dialect))
		case dialect == noDialect && slices.ContainsFunc(list, other):
			v.report(path, "%q cannot be combined with other values: remove it, or all the others", noDialect)
		}
		seen[dialect] = true
	}
	v.oneOf("http.retry_after", v.HTTP.RetryAfter, retryAfterForms...)
}

// maxShutdownDelay catches a wrong unit. No load balancer needs longer.
const maxShutdownDelay = 10 * time.Minute

func (v *validator) http() {
	v.headers()
	v.clients()
	v.cors()
	if d := v.HTTP.ShutdownDelay; d < 0 || d > maxShutdownDelay {
		v.report("http.shutdown_delay", "must be 0s to %v, got %v", maxShutdownDelay, d)
	}
	tls := v.HTTP.TLS
	switch {
	case tls.Cert == "" && tls.Key != "":
		v.report("http.tls.cert", "is required with key")
	case tls.Key == "" && tls.Cert != "":
		v.report("http.tls.key", "is required with cert")
	case tls.Cert == "" && tls.ClientCA != "":
		v.report("http.tls.client_ca", "needs cert and key: client certificates require TLS")
	}
}

// maxMaxKeys bounds limiter.max_keys.
const maxMaxKeys = 1_000_000_000

func (v *validator) limiter() {
	if n := v.Limiter.MaxKeys; n < 1 || n > maxMaxKeys {
		v.report("limiter.max_keys", "must be 1 to %d", maxMaxKeys)
	}
}

func (v *validator) log() {
	v.oneOf("log.level", v.Log.Level, logLevels...)
	v.oneOf("log.format", v.Log.Format, logFormats...)
}

// Bounds of cluster.deadline and cluster.evict_after.
const (
	minDeadline   = time.Millisecond
	maxDeadline   = 10 * time.Second
	minEvictAfter = time.Second
)

// maxLabel is memberlist's bound on a label, in bytes.
const maxLabel = 255
