package suggest

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// YAML returns the configuration, with the figures as comments.
func (r *Result) YAML() string {
	var w strings.Builder
	fmt.Fprintf(&w, "# Suggested by murmurate to spare %v of clients, with %v headroom.\n", r.Spare, r.Headroom)
	fmt.Fprintf(&w, "# Logs: %s from %s, %s to %s.\n",
		plural(r.Requests, "request"), plural(r.Clients, "client"), r.From.Format(time.RFC3339), r.To.Format(time.RFC3339))
	if r.Skipped > 0 {
		fmt.Fprintf(&w, "# Skipped: %s.\n", plural(r.Skipped, "unreadable line"))
	}
	fmt.Fprintf(&w, "# Would have denied %s.\n", r.Denied.text(r.Requests, r.Clients))
	for _, warning := range r.Warnings {
		fmt.Fprintf(&w, "# Warning: %s.\n", warning)
	}
	r.HTTP.write(&w)
	w.WriteString("policies:\n")
	for i := range r.Policies {
		if i > 0 {
			w.WriteByte('\n')
		}
		r.writePolicy(&w, &r.Policies[i])
	}
	return w.String()
}

func (r *Result) writePolicy(w *strings.Builder, p *Policy) {
	fmt.Fprintf(w, "  - name: %s\n", scalar(p.Name))
	if p.Path != "" {
		fmt.Fprintf(w, "    match: {path: %s}\n", scalar(p.Path))
	}
	if len(p.Exempt) > 0 {
		w.WriteString("    exempt:\n      - path:\n")
		for _, path := range p.Exempt {
			fmt.Fprintf(w, "          - %s\n", scalar(path))
		}
	}
	fmt.Fprintf(w, "    key: %s\n", list(r.Key))
	w.WriteString("    # Requests per client:  busiest second  busiest minute  busiest hour       total\n")
	for _, u := range p.Use {
		label := "p" + strings.TrimSuffix(u.Percentile.String(), "%")
		if u.Percentile == whole {
			label = "max"
		}
		fmt.Fprintf(w, "    #   %-18s  %14d  %14d  %12d  %10d\n", label, u.Second, u.Minute, u.Hour, u.Total)
	}
	if len(r.Policies) > 1 {
		fmt.Fprintf(w, "    # Would have denied %s.\n", p.Denied.text(p.Requests, p.Clients))
	}
	if r.Headroom > 0 {
		fmt.Fprintf(w, "    # Without headroom: %s with a burst of %d.\n", p.Tightest.Rate, p.Tightest.Burst)
	}
	fmt.Fprintf(w, "    limits:\n      - algorithm: token_bucket\n        rate: %s\n        burst: %d\n", p.Rate, p.Burst)
}

func (s AddressSettings) write(w *strings.Builder) {
	var lines string
	if s.TrustedProxies != nil {
		lines += "  trusted_proxies: " + list(s.TrustedProxies) + "\n"
	}
	if s.ClientIPHeader != "" {
		lines += "  client_ip_header: " + scalar(s.ClientIPHeader) + "\n"
	}
	if s.IPv4Prefix != 0 {
		lines += fmt.Sprintf("  ipv4_prefix: %d\n", s.IPv4Prefix)
	}
	if s.IPv6Prefix != 0 {
		lines += fmt.Sprintf("  ipv6_prefix: %d\n", s.IPv6Prefix)
	}
	if lines != "" {
		w.WriteString("http:\n" + lines)
	}
}

func (d Denied) text(requests, clients int) string {
	return fmt.Sprintf("%d of %s (%.2f%%) from %d of %s (%.2f%%)",
		d.Requests, plural(requests, "request"), 100*float64(d.Requests)/float64(requests),
		d.Clients, plural(clients, "client"), 100*float64(d.Clients)/float64(clients))
}

func plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

var plainWord = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)

// keywords are the plain words that some YAML parser takes for another type.
var keywords = []string{"null", "true", "false", "yes", "no", "on", "off", "y", "n"}

// scalar returns valid UTF-8 as a YAML string. YAML has all the escapes that Go writes.
func scalar(s string) string {
	if plainWord.MatchString(s) && !slices.Contains(keywords, s) {
		return s
	}
	return strconv.Quote(s)
}

func list(items []string) string {
	quoted := make([]string, len(items))
	for i, item := range items {
		quoted[i] = scalar(item)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
