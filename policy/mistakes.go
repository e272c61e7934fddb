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

// headersWithStar are the request headers for which HTTP defines the value *.
var headersWithStar = []string{"if-match", "if-none-match", "accept-charset", "accept-encoding", "accept-language"}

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

// reviewConditions reports the conditions of p that are well formed, but written in the syntax
// of another product or too broad. It calls refuse for those that cannot do what their author
// meant, and warn for those that may.
func (p *Policy) reviewConditions(refuse, warn reportFunc) {
	p.Match.review(false, refuse.under("match"), warn.under("match"))
	if covers := p.Cooldown.Covers; covers != nil {
		covers.review(false, refuse.under("cooldown.covers"), warn.under("cooldown.covers"))
	}
	for i := range p.Exempt {
		e := &p.Exempt[i]
		warn := warn.under(indexed("exempt", i))
		e.review(true, refuse.under(indexed("exempt", i)), warn)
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
		reviewMethod(m.Method, indexed("cost.by_method", i)+".method", "use cost.default", refuse, warn)
	}
}

// conditionWarnings returns the warnings of reviewConditions.
func (p *Policy) conditionWarnings() (warnings []Warning) {
	p.reviewConditions(ignoreReport, func(field, format string, args ...any) {
		warnings = append(warnings, Warning{field, fmt.Sprintf(format, args...)})
	})
	return warnings
}

func ignoreReport(string, string, ...any) {}

// review reports the mistakes in m, as reviewConditions describes.
func (m *Match) review(exemption bool, refuse, warn reportFunc) {
	for i, method := range m.Method {
		reviewMethod(method, indexed("method", i), "leave method out", refuse, warn)
	}
	for field, host := range alternatives("host", m.Host, m.Hosts) {
		if strings.ContainsAny(host, `,|^$\{}()`) || strings.HasPrefix(host, ".") {
			refuse(field, "is compared literally, so it never matches: write a list of hosts, or *.example.com for subdomains")
		} else if strings.ContainsFunc(host, func(r rune) bool { return r > unicode.MaxASCII }) {
			refuse(field, "clients send an international host name in its xn-- form: write that")
		}
	}
	switch {
	case rootlessRegex.MatchString(m.PathRegex):
		refuse("path_regex", "never matches, because every path begins with /: write ^/")
	case encodedRegex.MatchString(keptEscapes.Replace(strings.ToUpper(m.PathRegex))):
		refuse("path_regex", "is compared with the decoded path: write characters as they are, except for %%2F, %%25, %%3F and %%23")
	case delimitedRegex.MatchString(m.PathRegex) && strings.HasPrefix(m.PathRegex, "/^"):
		refuse("path_regex", noDelimiters)
	}
	for field, path := range alternatives("path", m.Path, m.Paths) {
		reviewPath(path, field, refuse)
	}
	m.reviewValues(exemption, refuse, warn)
	names := []string{"header", "query", "attribute"}
	for k, fields := range [][]RegexField{m.HeaderRegex, m.QueryRegex, m.AttributeRegex} {
		for i, f := range fields {
			if delimitedRegex.MatchString(f.Regex) {
				refuse(indexed(names[k]+"_regex", i)+".regex", noDelimiters)
			}
		}
	}
}

// reviewValues reports the literal values of fields that look like patterns, and attributes that
// are required to have two values.
func (m *Match) reviewValues(exemption bool, refuse, warn reportFunc) {
	if exemption {
		// Its values are often random secrets, which can look like anything.
		refuse = warn
	}
	for i, f := range m.Header {
		if f.Value != "*" || !slices.Contains(headersWithStar, strings.ToLower(f.Name)) {
			reviewValue(f, indexed("header", i)+".value", exemption, refuse)
		}
	}
	for i, f := range m.Query {
		// Clients do send patterns in a query, as in select=*.
		reviewValue(f, indexed("query", i)+".value", exemption, warn)
	}
	for i, f := range m.Attribute {
		reviewValue(f, indexed("attribute", i)+".value", exemption, refuse)
		contradicts := func(other Field) bool {
			return other.Name == f.Name && other.Value != "" && f.Value != "" && other.Value != f.Value
		}
		if slices.ContainsFunc(m.Attribute[:i], contradicts) {
			refuse(indexed("attribute", i), "never matches, because the same attribute must also have another value: "+
				"no request has both, so make a policy for each")
		}
	}
}

// reviewMethod reports a nonstandard method. forAll is the advice for matching all
// methods.
func reviewMethod(method, field, forAll string, refuse, warn reportFunc) {
	switch {
	case slices.Contains(knownMethods, method):
	case method == "*" || method == "ANY" || method == "ALL":
		refuse(field, "%q is compared literally, so it never matches: for every method, %s", method, forAll)
	case strings.Contains(method, "|"):
		refuse(field, "%q is compared literally, so it never matches: list each method by itself", clip(method))
	default:
		warn(field, "%q is not a standard HTTP method%s, so it matches only clients that send exactly that", clip(method), didYouMean(method, knownMethods[:10]))
	}
}

// reviewPath refuses a path written as another router's pattern, a regular expression or a
// list.
func reviewPath(path, field string, refuse reportFunc) {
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
		refuse(field, "%q would match only that literal text: write %q for any segment", clip(path), clip(strings.Join(segments, "/")))
	case regexSyntax.MatchString(path) || last == ".*" || last == "(.*)":
		refuse(field, "%q is not read as a regular expression: use path_regex, or * for a segment and ** for any number", clip(path))
	case strings.Contains(path, ",/") || strings.Contains(path, ", /") || strings.Contains(path, "|/") || strings.Contains(path, " /"):
		refuse(field, "%q is one path: write several as a list, such as [/login, /signup]", clip(path))
	}
}

// reviewValue reports a literal value that looks like a glob or a regular expression. If secret is
// set, it does not quote the value.
func reviewValue(f Field, field string, secret bool, report reportFunc) {
	isRegex := regexSyntax.MatchString(f.Value) || strings.Contains(f.Value, ".*")
	isGlob := (strings.HasPrefix(f.Value, "*") || strings.HasSuffix(f.Value, "*")) && !mediaRange.MatchString(f.Value)
	switch {
	case f.Value == "*":
		report(field, "matches only a literal *: leave value out to match any value")
	case !isRegex && !isGlob:
	case isRegex || secret:
		report(field, "is compared literally: to match a pattern, write regex instead of value")
	default:
		regex := "^" + strings.ReplaceAll(regexp.QuoteMeta(f.Value), `\*`, ".*") + "$"
		regex = strings.TrimSuffix(strings.TrimPrefix(regex, "^.*"), ".*$")
		report(field, "is compared literally, stars included: write {name: %s, regex: '%s'}", clip(f.Name), clip(regex))
	}
}

// matchesAnything reports whether a regular expression seems to restrict nothing, as ^ does.
func matchesAnything(written string) bool {
	re, err := usertext.CompileRegex(written)
	return err == nil && re.MatchString("") && re.MatchString("/q\x00 Z9~") && re.MatchString("7é")
}
