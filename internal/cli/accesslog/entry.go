package accesslog

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// maxDuration is the longest plausible request. A larger value is something else, such as a time.
const maxDuration = 30 * 24 * time.Hour

// maxScannedHeaders is the most headers that are searched without an index.
const maxScannedHeaders = 32

var errNoTime = errors.New("the line has no time; if it is in a field with an unusual name, use --field time=NAME")

// entry collects the fields of one line and makes a Record of them.
type entry struct {
	record   Record
	times    timeParser
	location *time.Location // from the options

	values [singleRoles]string
	chosen [singleRoles]*use // where each value came from; valid if the value is not empty
	unit   time.Duration     // of a duration whose name does not tell

	cloudFront bool // the values are percent-encoded
	inList     bool // the parser is in an object in a JSON array

	// headerNames has the names of record.Headers[:indexed]. It is nil for an ordinary line.
	headerNames map[string]bool
	indexed     int
}

func (e *entry) reset() {
	e.record = Record{Headers: e.record.Headers[:0], Attrs: e.record.Attrs[:0]}
	e.values = [singleRoles]string{}
	e.unit = 0
	e.times.location = e.location
	e.cloudFront = false
	e.inList = false
	e.headerNames = nil // clearing a large map would slow every later line
	e.indexed = 0
}

// set passes on the value of a field. Logs write "-" for a missing value.
func (e *entry) set(f *field, value string) {
	if value == "" || value == "-" {
		return
	}
	r := &e.record
	for i := range f.uses {
		u := &f.uses[i]
		if e.inList && u.depth > 0 {
			continue // the list may hold several requests, which must not be read as one
		}
		if u.seen != nil {
			*u.seen = true
		}
		switch u.role {
		case roleHeader, roleHeaderList:
			// Caddy and Traefik hide credentials. To a policy, all clients would look like one.
			if value != "REDACTED" && (u.role == roleHeaderList || !e.hasHeader(u.name)) {
				r.Headers = append(r.Headers, Field{u.name, value})
			}
		case roleCookie:
			r.Headers = append(r.Headers, Field{"Cookie", u.name + "=" + value})
		case roleAttr:
			r.Attrs = append(r.Attrs, Field{u.name, value})
		case roleUnit:
			e.unit = u.unit
		case roleCloudFront:
			e.cloudFront = true
		default:
			if e.values[u.role] == "" || u.outranks(e.chosen[u.role]) {
				e.values[u.role] = value
				e.chosen[u.role] = u
			}
		}
	}
}

func (e *entry) hasHeader(name string) bool {
	headers := e.record.Headers
	if len(headers) <= maxScannedHeaders {
		return slices.ContainsFunc(headers, func(f Field) bool { return f.Name == name })
	}
	if e.headerNames == nil {
		e.headerNames = make(map[string]bool, 2*len(headers))
	}
	for ; e.indexed < len(headers); e.indexed++ {
		e.headerNames[headers[e.indexed].Name] = true
	}
	return e.headerNames[name]
}

func (e *entry) has(r role) bool    { return e.values[r] != "" }
func (e *entry) mapped(r role) bool { return e.has(r) && e.chosen[r].rank == mappedRank }

// finish completes the record. The time and the address must be valid. Other values are
// left out if they are not, because a client can send anything and still makes a request.
func (e *entry) finish() error {
	r := &e.record
	if e.cloudFront {
		e.decodeCloudFront()
	}
	e.finishOutcome()
	if err := e.finishTime(); err != nil {
		return err
	}
	if err := e.finishAddr(); err != nil {
		return err
	}
	e.finishRequest()
	if e.has(roleUser) {
		r.Attrs = append(r.Attrs, Field{"user", e.values[roleUser]})
	}
	return nil
}

// finishOutcome sets the status and the duration.
func (e *entry) finishOutcome() {
	r := &e.record
	if status, rest := cutDigits(e.values[roleStatus]); len(status) == 3 && (rest == "" || rest[0] == ' ' || rest[0] == '.') {
		r.Status = number[int](status)
	}
	if e.has(roleDuration) {
		unit := e.chosen[roleDuration].unit
		if unit == 0 {
			unit = e.unit
		}
		r.Duration = parseDuration(e.values[roleDuration], unit)
	}
}

func (e *entry) finishTime() (err error) {
	r := &e.record
	date := e.values[roleDate]
	stamp := e.values[roleTime]
	if stamp != "" && e.chosen[roleTime].name == "requesttime" && len(stamp) < len("10:05:03") {
		stamp = "" // a duration, as in nginx; other servers use the name for the time
	}
	switch {
	case date == "" && stamp == "":
		return errNoTime
	case date != "" && isClock(stamp):
		r.Time, err = e.times.parse(date, stamp)
	case stamp == "":
		r.Time, err = e.times.parse(date, "")
	default:
		r.Time, err = e.times.parse(stamp, "")
		if e.timeIsAtEnd() {
			r.Time = r.Time.Add(-r.Duration)
		}
	}
	return err
}

// timeIsAtEnd reports whether the line's time was taken when the response was complete.
func (e *entry) timeIsAtEnd() bool {
	switch e.chosen[roleTime].name {
	case "msec": // nginx
		return true
	case "ts": // Caddy
		return e.unit == time.Second
	case "time": // pino-http
		return e.record.event.last && e.chosen[roleRequestID].name == "reqid"
	}
	return false
}

func (e *entry) finishAddr() error {
	text := e.values[roleIP]
	if text == "" || text == "@" || strings.HasPrefix(text, "unix:") {
		return nil
	}
	// Of a list, only the last address was seen by a proxy. The client could choose the others.
	if _, last, isList := strings.CutLast(text, ","); isList {
		if !e.hasHeader("X-Forwarded-For") {
			e.record.Headers = append(e.record.Headers, Field{"X-Forwarded-For", text})
		}
		text = strings.TrimSpace(last)
	}
	addr, err := netip.ParseAddr(withoutPort(text))
	if err != nil {
		return fmt.Errorf("the client %s is not an IP address; remove any prefix that grep added, or use --field ip=none to read the log without addresses", quote(text))
	}
	e.record.Addr = ipnet.Unmap(addr.WithZone(""))
	return nil
}

// withoutPort removes the port from "a.b.c.d:port" and "[v6]:port", and the brackets from "[v6]".
func withoutPort(s string) string {
	if strings.HasPrefix(s, "[") {
		if host, port, ok := strings.Cut(s[1:], "]"); ok && (port == "" || port[0] == ':') {
			return host
		}
	} else if host, port, ok := strings.Cut(s, ":"); ok && allDigits(port) {
		return host
	}
	return s
}

// cutPort is withoutPort for a log that always has a port, and no brackets around IPv6.
func cutPort(s string) (host string, ok bool) {
	host, port, ok := strings.CutLast(s, ":")
	if !ok || !allDigits(port) {
		return s, false
	}
	if host == "unix" {
		return "", true
	}
	return host, true
}

func (e *entry) finishRequest() {
	r := &e.record
	r.Host = e.values[roleHost]
	r.Method, r.Target = splitRequestLine(e.values[roleRequest])
	// nginx's $uri is rewritten and has no query, so the request line is better.
	if path := e.values[rolePath]; path != "" && (r.Target == "" || e.mapped(rolePath)) {
		if method, target := splitRequestLine(path); method != "" {
			r.Method = method
			path = target
		}
		r.Target = path
	}
	if method := e.values[roleMethod]; isMethod(method) {
		r.Method = method
	}
	if r.Target == "" {
		return
	}
	if r.Target[0] != '/' {
		var host string
		host, r.Target = splitURL(r.Target)
		if r.Host == "" {
			r.Host = host
		}
	}
	if query := strings.TrimPrefix(e.values[roleQuery], "?"); query != "" && !strings.Contains(r.Target, "?") {
		r.Target += "?" + query
	}
}

// splitRequestLine returns nothing for what is not HTTP, such as a TLS handshake.
func splitRequestLine(s string) (method, target string) {
	for strings.HasPrefix(s, "\x1b[") { // Werkzeug colors it by the status
		_, s, _ = strings.Cut(strings.TrimSuffix(s, "\x1b[0m"), "m")
	}
	if strings.HasPrefix(s, "/") {
		return "", s
	}
	method, target = cutWord(s)
	if !isMethod(method) || target == "" {
		return "", ""
	}
	if before, version, ok := strings.CutLast(target, " "); ok && strings.HasPrefix(version, "HTTP/") {
		return method, strings.TrimRight(before, " ")
	}
	if target[0] == '/' || strings.Contains(target, "://") { // HTTP/0.9, or cut short
		return method, strings.TrimRight(target, " ")
	}
	return "", ""
}

func isMethod(s string) bool {
	for i := range len(s) {
		if !isLetter(s[i]) && (i == 0 || (s[i] != '-' && s[i] != '_')) {
			return false
		}
	}
	return s != ""
}

// splitURL returns the host of an absolute URL, without a default port, and the path and query.
// Anything else is returned as the target.
func splitURL(url string) (host, target string) {
	host, path, _, ok := httpsyntax.SplitURL(url)
	if !ok {
		return "", url
	}
	scheme, rest, _ := strings.Cut(url, "://")
	if end := strings.IndexAny(rest, `/\?`); end >= 0 {
		target = rest[end:]
	}
	if path == "" {
		target = "/" + target
	}
	if scheme == "https" || scheme == "wss" {
		return strings.TrimSuffix(host, ":443"), target
	}
	return strings.TrimSuffix(host, ":80"), target
}

// parseDuration reads a number of units, or a value with its own unit such as "12ms".
// It returns 0 for anything else, and for a bare number if unit is 0.
func parseDuration(s string, unit time.Duration) time.Duration {
	var d time.Duration
	whole, rest := cutDigits(s)
	if fraction, rest := cutFraction(rest); len(whole) <= 9 && rest == "" {
		d = time.Duration(number[int64](whole)*int64(unit) + int64(fraction)*int64(unit)/1e9)
	} else if isLetter(s[len(s)-1]) {
		d, _ = time.ParseDuration(strings.ReplaceAll(s, " ", ""))
	} else if n, err := strconv.ParseFloat(s, 64); err == nil && n > 0 && n*float64(unit) <= float64(maxDuration) {
		d = time.Duration(n * float64(unit))
	}
	if d < 0 || d > maxDuration {
		return 0
	}
	return d
}
