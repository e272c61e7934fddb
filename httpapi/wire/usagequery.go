package wire

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// This file has the formats of GET /v1/usage: its query, its JSON pages and its CSV. The HTTP
// API, the Go client and the command line share them.
//
// A list can have millions of rows, so the writers append to the caller's buffer and use no reflection.

// UsagePath is the route that lists usage.
const UsagePath = "/v1/usage"

// UsageURL returns the path and query that ask for q.
func UsageURL(q *policy.UsageQuery) string {
	values := url.Values{}
	set := func(name, value string) {
		if value != "" {
			values.Set(name, value)
		}
	}
	set("policy", q.Policy)
	set("key", q.Key)
	set("name", q.LimitName)
	set("period", q.Period)
	set("sort", q.Sort)
	set("cursor", q.Cursor)
	if !q.EndedSince.IsZero() {
		set("ended_since", q.EndedSince.UTC().Format(time.RFC3339Nano))
	}
	if q.OnlyExcess {
		set("only_excess", "1")
	}
	if q.PageSize != 0 {
		set("page_size", strconv.Itoa(q.PageSize))
	}
	return UsagePath + "?" + values.Encode()
}

// ParseUsageQuery checks the form of the parameters, and leaves their meaning to the node. An empty
// parameter counts as left out, except for key and ended_since. The error is a [policy.InputError].
func ParseUsageQuery(values url.Values) (policy.UsageQuery, error) {
	q := policy.UsageQuery{
		Policy:    values.Get("policy"),
		Key:       values.Get("key"),
		LimitName: values.Get("name"),
		Period:    restorePlus(values.Get("period")),
		Sort:      values.Get("sort"),
		Cursor:    values.Get("cursor"),
	}
	for name, given := range values {
		if len(given) > 1 {
			return q, invalid(name, "must be given at most once")
		}
	}
	if q.Policy == "" {
		return q, invalid("policy", "is required: add policy=NAME; GET /v1/policies lists the names")
	}
	// A caller whose variable is empty by mistake would show one customer the usage of all.
	if q.Key == "" && values.Has("key") {
		return q, invalid("key", "is empty: give a key, or leave the parameter out to list all keys")
	}
	var err error
	if values.Has("ended_since") {
		q.EndedSince, err = ParseEndedSince(restorePlus(values.Get("ended_since")))
		if err != nil {
			return q, invalid("ended_since", err.Error())
		}
	}
	if text := values.Get("only_excess"); text != "" {
		q.OnlyExcess, err = strconv.ParseBool(text)
		if err != nil {
			return q, invalid("only_excess", "must be 1, true, 0 or false")
		}
	}
	q.PageSize, err = parsePageSize(values)
	return q, err
}

// ParseEndedSince reads an RFC 3339 time, or a day, which begins at midnight UTC.
func ParseEndedSince(text string) (time.Time, error) {
	for _, layout := range [...]string{time.DateOnly, time.RFC3339} {
		// The zero time would pass for a query without the parameter.
		if t, err := time.Parse(layout, text); err == nil && !t.IsZero() {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("must be a day such as 2026-11-15, or a time with its zone such as 2026-11-15T09:00:00Z, got %.40q", text)
}

// restorePlus repairs a time such as 2026-11-15T00:00:00+01:00 whose plus sign was not escaped,
// and has therefore become a space.
func restorePlus(period string) string {
	clock, offset, found := strings.Cut(period, " ")
	if found && strings.Contains(clock, "T") && len(offset) == len("01:00") {
		return clock + "+" + offset
	}
	return period
}

// parsePageSize reads page_size, or limit, which is its name in /v1/top. It returns 0 for neither.
func parsePageSize(values url.Values) (int, error) {
	name := "page_size"
	advice := ""
	if values.Get("limit") != "" {
		if values.Get(name) != "" {
			return 0, invalid("limit", "is another name for page_size: give only one of them")
		}
		name = "limit"
		advice = "; to select one of the policy's limits, use name="
	}
	text := values.Get(name)
	if text == "" {
		return 0, nil
	}
	size, err := strconv.Atoi(text)
	if err != nil || size < 1 || size > policy.MaxUsagePage {
		return 0, invalid(name, fmt.Sprintf("must be a number of rows from 1 to %d%s", policy.MaxUsagePage, advice))
	}
	return size, nil
}

func invalid(parameter, detail string) error {
	return &policy.InputError{Field: parameter, Detail: detail}
}
