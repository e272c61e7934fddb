package policy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// knownMethods are the methods in the IANA registry, and those that caches use.
var knownMethods = strings.Fields(`GET HEAD POST PUT PATCH DELETE OPTIONS CONNECT TRACE QUERY
	ACL BASELINE-CONTROL BIND CHECKIN CHECKOUT COPY LABEL LINK LOCK MERGE MKACTIVITY MKCALENDAR MKCOL
	MKREDIRECTREF MKWORKSPACE MOVE ORDERPATCH PRI PROPFIND PROPPATCH REBIND REPORT SEARCH UNBIND UNCHECKOUT
	UNLINK UNLOCK UPDATE UPDATEREDIRECTREF VERSION-CONTROL PURGE BAN`)

var (
	// routeParameter matches the parameters of other routers: :id, <id>, <int:id> and [id].
	routeParameter = regexp.MustCompile(`^(?::([A-Za-z_]\w*)(?:\(.*\))?|<(?:\w+:)?([A-Za-z_]\w*)>|\[([A-Za-z_]\w*)\])$`)
	// regexSyntax matches text that is more likely a regular expression than meant literally.
	regexSyntax = regexp.MustCompile(`^\^|.\$$|\.\+|\\[dws.]|\[\^?\w-\w|\[\^|\(\?|\(.*\|.*\)`)
	// mediaRange matches the beginning of a value in which a star is literal, as in Accept.
	mediaRange = regexp.MustCompile(`^(\*|[a-z]+)/\*([,;]|$)|,\s*\*/\*`)

	// Mistakes in regular expressions: ^api/, %C3%A9 and /bot/i.
	rootlessRegex  = regexp.MustCompile(`^\^\w[^*?{|][^|]*$`)
	encodedRegex   = regexp.MustCompile(`%[0-9A-F]{2}`)
	keptEscapes    = strings.NewReplacer("%2F", "", "%25", "", "%3F", "", "%23", "")
	delimitedRegex = regexp.MustCompile(`^/(\^.*/[gimsu]*|.+/[gi]{1,2})$`)
)

const noDelimiters = "the slashes around it are matched literally: remove them, and begin with (?i) to ignore letter case"

// syntaxWarnings warns of conditions in the syntax of another product, which are valid
// but match nothing, and of exemption patterns that match too much.
func (p *Policy) syntaxWarnings() []Warning {
	var warnings []Warning
	warn := reportFunc(func(field, format string, args ...any) {
		warnings = append(warnings, Warning{field, fmt.Sprintf(format, args...)})
	})
	p.Match.warnSyntax(false, warn.under("match"))
	if covers := p.Cooldown.Covers; covers != nil {
		covers.warnSyntax(false, warn.under("cooldown.covers"))
	}
	for i := range p.Exempt {
		e := &p.Exempt[i]
		warn := warn.under(indexed("exempt", i))
		e.warnSyntax(true, warn)
		if e.PathRegex != "" && !strings.HasPrefix(strings.TrimPrefix(e.PathRegex, "(?i)"), "^") && !strings.HasSuffix(e.PathRegex, "$") {
			warn("path_regex", "exempts every path that contains a match anywhere: anchor it with ^ or $")
		} else if matchesAnything(e.PathRegex) {
			warn("path_regex", "matches every path: write the paths to exempt")
		}
		for _, list := range []struct {
			name   string
			fields []RegexField
		}{{"header_regex", e.HeaderRegex}, {"query_regex", e.QueryRegex}, {"attribute_regex", e.AttributeRegex}} {
			for j, f := range list.fields {
				if matchesAnything(f.Regex) {
					warn(indexed(list.name, j)+".regex", "matches every value, so any client that sends one is exempt: write the values to exempt")
				}
			}
		}
	}
	for i, m := range p.Cost.ByMethod {
		warnMethod(m.Method, indexed("cost.by_method", i)+".method", "use cost.default", warn)
	}
	return warnings
}

// warnSyntax warns of the syntax mistakes in m. If secret is set, the warnings do not
// quote field values.
func (m *Match) warnSyntax(secret bool, warn reportFunc) {
	for i, method := range m.Method {
		warnMethod(method, indexed("method", i), "leave method out", warn)
	}
	for field, host := range alternatives("host", m.Host, m.Hosts) {
		if strings.ContainsAny(host, `,|^$\{}()`) || strings.HasPrefix(host, ".") {
			warn(field, "is compared literally, so it never matches: write a list of hosts, or *.example.com for subdomains")
		} else if strings.ContainsFunc(host, func(r rune) bool { return r > unicode.MaxASCII }) {
			warn(field, "clients send an international host name in its xn-- form: write that")
		}
	}
	switch {
	case rootlessRegex.MatchString(m.PathRegex):
		warn("path_regex", "never matches, because every path begins with /: write ^/")
	case encodedRegex.MatchString(keptEscapes.Replace(strings.ToUpper(m.PathRegex))):
		warn("path_regex", "is compared with the decoded path: write characters as they are, except for %%2F, %%25, %%3F and %%23")
	case delimitedRegex.MatchString(m.PathRegex) && strings.HasPrefix(m.PathRegex, "/^"):
		warn("path_regex", noDelimiters)
	}
	for field, path := range alternatives("path", m.Path, m.Paths) {
		warnPath(path, field, warn)
	}
	names := []string{"header", "query", "attribute"}
	for k, fields := range [][]Field{m.Header, m.Query, m.Attribute} {
		for i, f := range fields {
			warnValue(f, indexed(names[k], i)+".value", secret, warn)
		}
	}
	for k, fields := range [][]RegexField{m.HeaderRegex, m.QueryRegex, m.AttributeRegex} {
		for i, f := range fields {
			if delimitedRegex.MatchString(f.Regex) {
				warn(indexed(names[k]+"_regex", i)+".regex", noDelimiters)
			}
		}
	}
}

// warnMethod warns of a nonstandard method. forAll is the advice for matching all
// methods.
func warnMethod(method, field, forAll string, warn reportFunc) {
	switch {
	case slices.Contains(knownMethods, method):
	case method == "*" || method == "ANY" || method == "ALL":
		warn(field, "%q is compared literally, so it never matches: for every method, %s", method, forAll)
	case strings.Contains(method, "|"):
		warn(field, "%q is compared literally, so it never matches: list each method by itself", clip(method))
	default:
		warn(field, "%q is not a standard HTTP method%s, so it matches only clients that send exactly that", clip(method), didYouMean(method, knownMethods[:10]))
	}
}

// warnPath warns of a path written as another router's pattern, a regular expression or a
// list.
func warnPath(path, field string, warn reportFunc) {
	segments := strings.Split(path, "/")
	parameters := false
	for i, segment := range segments {
		if m := routeParameter.FindStringSubmatch(segment); m != nil {
			segments[i] = "{" + m[1] + m[2] + m[3] + "}"
			parameters = true
		}
	}
	last := segments[len(segments)-1]
	switch {
	case parameters:
		warn(field, "%q matches only that literal text: write %q for any segment", clip(path), clip(strings.Join(segments, "/")))
	case regexSyntax.MatchString(path) || last == ".*" || last == "(.*)":
		warn(field, "%q is not read as a regular expression: use path_regex, or * for a segment and ** for any number", clip(path))
	case strings.Contains(path, ",/") || strings.Contains(path, ", /") || strings.Contains(path, "|/") || strings.Contains(path, " /"):
		warn(field, "%q is one path: write several as a list, such as [/login, /signup]", clip(path))
	}
}

// warnValue warns of a literal value that looks like a glob or a regular expression.
func warnValue(f Field, field string, secret bool, warn reportFunc) {
	isRegex := regexSyntax.MatchString(f.Value) || strings.Contains(f.Value, ".*")
	isGlob := (strings.HasPrefix(f.Value, "*") || strings.HasSuffix(f.Value, "*")) && !mediaRange.MatchString(f.Value)
	switch {
	case f.Value == "*":
		warn(field, "matches only a literal *: leave value out to match any value")
	case !isRegex && !isGlob:
	case isRegex || secret:
		warn(field, "is compared literally: to match a pattern, write regex instead of value")
	default:
		regex := "^" + strings.ReplaceAll(regexp.QuoteMeta(f.Value), `\*`, ".*") + "$"
		regex = strings.TrimSuffix(strings.TrimPrefix(regex, "^.*"), ".*$")
		warn(field, "is compared literally, stars included: write {name: %s, regex: '%s'}", clip(f.Name), clip(regex))
	}
}

// matchesAnything reports whether a regular expression seems to restrict nothing, as ^ does.
func matchesAnything(written string) bool {
	re, err := usertext.CompileRegex(written)
	return err == nil && re.MatchString("") && re.MatchString("/q\x00 Z9~") && re.MatchString("7é")
}
