package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// limitOptions are what may follow the rate of a limit.
var limitOptions = []string{"burst", "algorithm", "align", "timezone", "anchor", "starts_at", "unit", "soft", "notify_at", "spill_to"}

// decimalComma matches an amount such as 2,50.
var decimalComma = regexp.MustCompile(`^\d+,\d\d?$`)

// bareNumber matches a count without a period, such as 400 or 1.5k.
var bareNumber = regexp.MustCompile(`^\d[\d.,_]*[kKMG]?$`)

// splitRateLists gives each rate its own flag, if an inline policy gets several in one, as in its code.
func splitRateLists(flags []string, policyName string) []string {
	var limits []string
	for _, text := range flags {
		if _, err := routelimit.ParseRate(text); err == nil && policy.IsInline(policyName) {
			limits = append(limits, policy.SplitRates(text, policy.MaxInlineLimits)...)
		} else {
			limits = append(limits, text)
		}
	}
	return limits
}

// parseLimit reads a limit as a flag has it: [NAME=]RATE[,OPTION=VALUE...]. The rate of an inline
// policy may be "5/m", as in the code that declares it. In a policy.LimitChange, the rate is a raise
// such as +500, or the flag is [NAME,]burst=VALUE.
func parseLimit(text, policyName string) (policy.LimitSpec, error) {
	var s policy.LimitSpec
	parts := splitEntries(text)
	name, rate, named := strings.Cut(parts[0], "=")
	name = strings.TrimSpace(name)
	rate = strings.TrimSpace(rate)
	options := parts[1:]

	var err error
	switch {
	case name == "burst" && bareNumber.MatchString(rate): // a limit may have that name too, but then has a rate
		options = parts
	case !named && len(options) > 0 && policy.ValidName(name) && isBurstOption(options[0]):
		s.Name = name
	case !named:
		err = setRate(&s, parts[0], policyName)
	case !policy.ValidName(name):
		err = fmt.Errorf("the name %s", policy.NameRule)
	default:
		s.Name = name
		err = setRate(&s, rate, policyName)
	}
	if err != nil {
		return s, err
	}

	for _, option := range options {
		if err := setLimitOption(&s, option); err != nil {
			return s, err
		}
	}
	return s, nil
}

func isBurstOption(part string) bool {
	name, _, _ := strings.Cut(part, "=")
	return strings.EqualFold(strings.TrimSpace(name), "burst")
}

func setRate(s *policy.LimitSpec, rate, policyName string) error {
	s.Rate = rate
	if s.IsChange() {
		return nil // only the node knows its unit
	}
	if policy.IsInline(policyName) {
		rate = routelimit.SpellMinute(rate)
	}
	err := s.Set("rate", rate)
	count, _, _ := strings.Cut(rate, "/")
	switch {
	case err == nil:
		return nil
	case decimalComma.MatchString(count):
		return fmt.Errorf("the count has a comma: write a whole number, or %s for money", strings.Replace(count, ",", ".", 1))
	case strings.Count(rate, "/") == 1: // the error names the count or the period
		return err
	}
	return fmt.Errorf("the rate %w", err)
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
	rate := s.Rate
	if count := s.Get("count"); count != "" {
		rate = count + "/" + s.Period
	}
	var parts []string
	switch {
	case s.Name != "" && rate != "":
		parts = append(parts, s.Name+"="+rate)
	case s.Name+rate != "":
		parts = append(parts, s.Name+rate)
	}
	for _, name := range limitOptions {
		if value := s.Get(name); value != "" {
			parts = append(parts, name+"="+value)
		}
	}
	return strings.Join(parts, ",")
}
