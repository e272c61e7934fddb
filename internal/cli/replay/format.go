package replay

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/murmurate/murmurate/limiter"
)

// Text is a string that may come from a log, and so from anybody.
type Text string

// String quotes t if a terminal or a browser would not show it as it is.
func (t Text) String() string {
	s := string(t)
	if !utf8.ValidString(s) || strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(s)
	}
	return s
}

// MarshalJSON escapes every unprintable character, since JSON is read in terminals too.
func (t Text) MarshalJSON() ([]byte, error) {
	b := []byte{'"'}
	for _, r := range string(t) {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case strconv.IsPrint(r):
			b = utf8.AppendRune(b, r)
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				b = fmt.Appendf(b, `\u%04x`, unit)
			}
		}
	}
	return append(b, '"'), nil
}

// number writes n with thousands separators.
func number(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// signed writes a difference.
func signed(n int64) string {
	if n > 0 {
		return "+" + number(n)
	}
	return number(n)
}

// counted writes "1 request" or "2 requests".
func counted(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return number(n) + " " + noun
}

// percent rounds to 0% and 100% only if that is exact.
func percent(part, whole int64) string {
	switch share := 100 * float64(part) / float64(max(whole, 1)); {
	case part == 0 || part == whole:
		return fmt.Sprintf("%.0f%%", share)
	case share < 0.1:
		return "<0.1%"
	case share > 99.9:
		return ">99.9%"
	default:
		return fmt.Sprintf("%.1f%%", share)
	}
}

func timestamp(t time.Time) string { return t.Format(time.DateTime) }

// Step names the step, such as "hour" or "5 minutes".
func (t Timeline) Step() string {
	for _, unit := range []struct {
		name    string
		seconds int64
	}{{"week", week}, {"day", day}, {"hour", hour}, {"minute", minute}, {"second", 1}} {
		if t.StepSeconds == unit.seconds {
			return unit.name
		}
		if t.StepSeconds%unit.seconds == 0 {
			return counted(t.StepSeconds/unit.seconds, unit.name)
		}
	}
	return ""
}

// label writes a point's time as precisely as the step needs.
func (t Timeline) label(at time.Time) string {
	switch {
	case t.StepSeconds >= day:
		return at.Format(time.DateOnly)
	case t.StepSeconds >= minute:
		return at.Format("2006-01-02 15:04")
	}
	return timestamp(at)
}

// definition describes l, such as "10/s, token_bucket, burst 50".
func definition(l *limiter.Limit) string {
	if l.Algorithm == limiter.Concurrency {
		return number(l.Count) + " at once, concurrency"
	}
	return DescribeLimit(l, number, false)
}

// Notes lists what the policy's columns do not show, or is empty.
func (p *Policy) Notes() string {
	var notes []string
	for _, n := range []struct {
		count int64
		what  string
	}{
		{p.Exempt, "exempt"}, {p.Blocked, "blocked"}, {p.Invalid, "invalid"}, {p.DeniedByOthers, "denied by other policies"},
		{p.Covered, "denied by cooldown.covers"}, {p.OverSoftLimit, "over a soft limit"},
		{p.Delayed, "delayed by up to " + (time.Duration(p.MaxDelayMS) * time.Millisecond).String()},
	} {
		if n.count > 0 {
			notes = append(notes, number(n.count)+" "+n.what)
		}
	}
	return strings.Join(notes, ", ")
}

// HasShadow reports whether any policy is a shadow policy.
func (r *Result) HasShadow() bool {
	for i := range r.Policies {
		if r.Policies[i].Shadow {
			return true
		}
	}
	return false
}

// comparedRow is one line of the side-by-side table.
type comparedRow struct {
	Name            string
	Against, Config int64
}

// Difference is the change from the other configuration to the first.
func (r comparedRow) Difference() string { return signed(r.Config - r.Against) }

func (r *Report) compared() []comparedRow {
	a := r.Against
	rows := []comparedRow{
		{"Admitted", a.Admitted, r.Admitted},
		{"Denied", a.Denied, r.Denied},
		{"Clients", a.Clients, r.Clients},
		{"Clients denied", a.ClientsDenied, r.ClientsDenied},
	}
	if r.HasShadow() || a.HasShadow() {
		rows = append(rows, comparedRow{"Shadow denials", a.ShadowDenied, r.ShadowDenied})
	}
	return rows
}
