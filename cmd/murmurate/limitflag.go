package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/limits/ratelist"
	"github.com/murmurate/murmurate/internal/web/policyset"
	"github.com/murmurate/murmurate/internal/web/routelimit"
	"github.com/murmurate/murmurate/policy"
)

// limitOptions are what may follow the rate of a limit.
var limitOptions = []string{"burst", "algorithm", "align", "timezone", "anchor", "starts_at", "unit", "soft", "notify_at", "spill_to"}

// decimalComma matches an amount such as 2,50.
var decimalComma = regexp.MustCompile(`^\d+,\d\d?$`)

// splitRateLists gives each rate its own flag, if an inline policy gets several in one, as in its code.
func splitRateLists(flags []string, policyName string) []string {
	var limits []string
	for _, text := range flags {
		if _, err := routelimit.ParseRate(text); err == nil && policyset.IsInline(policyName) {
			limits = append(limits, ratelist.Split(text, policy.MaxInlineLimits)...)
		} else {
			limits = append(limits, text)
		}
	}
	return limits
}

// parseLimit reads a limit as a flag has it: [NAME=]RATE[,OPTION=VALUE...]. The rate of an inline
// policy may be "5/m", as in the code that declares it.
func parseLimit(text, policyName string) (policy.LimitSpec, error) {
	var s policy.LimitSpec
	parts := splitEntries(text)
	s.Rate = parts[0]
	if name, rate, named := strings.Cut(parts[0], "="); named {
		s.Name = strings.TrimSpace(name)
		s.Rate = strings.TrimSpace(rate)
		if !policy.ValidName(s.Name) {
			return s, fmt.Errorf("the name %s", policy.NameRule)
		}
	}
	if policyset.IsInline(policyName) {
		s.Rate = routelimit.SpellMinute(s.Rate)
	}
	if err := s.Set("rate", s.Rate); err != nil {
		if count, _, _ := strings.Cut(s.Rate, "/"); decimalComma.MatchString(count) {
			return s, fmt.Errorf("the count has a comma: write a whole number, or %s for money", strings.Replace(count, ",", ".", 1))
		}
		if strings.Count(s.Rate, "/") == 1 { // the error names the count or the period
			return s, err
		}
		return s, fmt.Errorf("the rate %w", err)
	}
	for _, part := range parts[1:] {
		if err := setLimitOption(&s, part); err != nil {
			return s, err
		}
	}
	return s, nil
}

func setLimitOption(s *policy.LimitSpec, part string) error {
	name, value, _ := strings.Cut(part, "=")
	name = strings.ToLower(strings.TrimSpace(name))
	value = strings.TrimSpace(value)
	switch {
	case !slices.Contains(limitOptions, name):
		if near := policy.Nearest(name, limitOptions); near != "" {
			return fmt.Errorf("unknown option %q; did you mean %q?", name, near)
		}
		return errors.New("the options after the rate are " + strings.Join(limitOptions, ", ") + ", each with =VALUE; give every limit a --limit of its own")
	case value == "":
		return fmt.Errorf("%s needs a value, after =", name)
	}
	if err := s.Set(name, value); err != nil {
		return fmt.Errorf("%s %w", name, err)
	}
	return nil
}

// formatLimit writes s so that parseLimit reads it again.
func formatLimit(s *policy.LimitSpec) string {
	var w strings.Builder
	if s.Name != "" {
		w.WriteString(s.Name + "=")
	}
	if count := s.Get("count"); count != "" {
		w.WriteString(count + "/" + s.Period)
	} else {
		w.WriteString(s.Rate)
	}
	for _, name := range limitOptions {
		if value := s.Get(name); value != "" {
			w.WriteString("," + name + "=" + value)
		}
	}
	return w.String()
}
