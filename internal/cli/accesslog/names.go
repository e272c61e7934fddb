package accesslog

import (
	"math"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

const (
	maxFields    = 10_000 // names whose meaning is remembered
	maxFieldName = 256    // bytes; a longer name means nothing
)

// role is what a field's value is used for.
type role uint8

const (
	// An entry keeps the best value for each of these roles.
	roleTime role = iota
	roleDate
	roleIP
	roleMethod
	roleHost
	rolePath
	roleQuery
	roleRequest // the request line
	roleStatus
	roleDuration
	roleUser
	roleMessage // the text of a server's message, or a wrapped line
	roleLevel
	roleLogger
	roleStream
	roleRequestID
	roleMachine // that wrote the line
	roleProcess
	singleRoles

	roleHeader     // a header, unless the entry already has it
	roleHeaderList // a header that can repeat
	roleCookie
	roleAttr
	roleUnit       // the field reveals the server, and so the unit of a plain "duration"
	roleCloudFront // the field reveals CloudFront
)

// usualNames lists the names that logs use for each role, best first, in the form that
// normalize returns.
var usualNames = [singleRoles][]string{
	roleTime: strings.Fields(`startutc starttime startlocal requestcreationtime msec timeiso8601 timelocal
		edgestarttimestamp timestamp datetime ts time eventtime logtime timeutc timestamputc datetimeutc
		timestampms timems timegenerated requesttimeepoch epoch unixtime createdat requesttime`),
	roleDate: {"date", "dateutc", "day"},
	roleIP: strings.Fields(`requestclientip clientip clienthost remoteaddr requestremoteip requestremoteaddr remoteip
		downstreamremoteaddress downstreamremoteaddresswithoutport clientaddr clientaddress clientipaddress remoteaddress
		cip ip ipaddress ipaddr sourceip srcip sourceaddress httprequestremoteip reqremoteaddress reqip requestip
		networkclientip remotehost client remote addr address xrealip httpxrealip realip
		xforwardedfor httpxforwardedfor xff forwardedfor fwd`),
	roleMethod: strings.Fields(`requestmethod method httpmethod csmethod httprequestmethod httprequestrequestmethod
		reqmethod clientrequestmethod verb`),
	roleHost: strings.Fields(`xhostheader httphost requesthost authority cshost clientrequesthost reqheadershost reqhostname
		urldomain vhost host domain servername`),
	rolePath: strings.Fields(`requesturi requestpath xenvoyoriginpath clientrequesturi csuri csuristem httptarget
		urloriginal path uri urlpath uripath httppath url requesturl httpurl requrl httprequestrequesturl
		target endpoint resourcepath route`),
	roleQuery:   strings.Fields(`csuriquery querystring args query urlquery uriquery requestquery`),
	roleRequest: {"request", "requestline", "httprequest"},
	roleStatus: strings.Fields(`downstreamstatus statuscode responsecode scstatus httpstatus httpstatuscode responsestatus
		responsestatuscode httpresponsestatuscode httprequeststatus resstatuscode resstatus edgeresponsestatus elbstatuscode status code`),
	roleDuration: strings.Fields(`requesttime rt duration timetaken latency responsetime elapsed requestduration httprequestlatency`),
	roleUser:     strings.Fields(`remoteuser clientusername csusername userid user username auth`),
	roleMessage:  {"log", "message", "msg", "textpayload"},
	roleLevel:    {"level", "severity", "loglevel", "lvl"},
	roleLogger:   {"logger"},
	roleStream:   {"stream"},

	roleRequestID: {"reqid", "requestid"},
	roleMachine:   {"hostname"},
	roleProcess:   {"pid"},
}

// usualHeaders are the names for headers that do not follow from headerName's rules.
var usualHeaders = map[string]string{
	"useragent": "User-Agent", "ua": "User-Agent", "agent": "User-Agent", "useragentoriginal": "User-Agent",
	"httpuseragent": "User-Agent", "httprequestuseragent": "User-Agent", "clientrequestuseragent": "User-Agent",
	"referer": "Referer", "referrer": "Referer", "httpreferrer": "Referer", "httprequestreferer": "Referer",
	"xforwardedfor": "X-Forwarded-For", "xff": "X-Forwarded-For", "forwardedfor": "X-Forwarded-For",
	"fwd":       "X-Forwarded-For", // Heroku's router, which has appended its client
	"requestid": "X-Request-Id", "cookie": "Cookie", "authorization": "Authorization",
}

// durationUnits gives the unit of "duration" in a line that has one of these fields.
var durationUnits = map[string]time.Duration{
	"requestproto": time.Second, "requestremoteip": time.Second, "requestclientip": time.Second, // Caddy
	"downstreamstatus": time.Nanosecond, "startutc": time.Nanosecond, "startlocal": time.Nanosecond, // Traefik
	"responsecode": time.Millisecond, // Envoy
	"reqid":        time.Millisecond, // pino-http and Fastify
}

var unitSuffixes = map[string]time.Duration{
	"s": time.Second, "sec": time.Second, "secs": time.Second, "seconds": time.Second,
	"ms": time.Millisecond, "millis": time.Millisecond, "milliseconds": time.Millisecond,
	"us": time.Microsecond, "micros": time.Microsecond, "microseconds": time.Microsecond,
	"ns": time.Nanosecond, "nanos": time.Nanosecond, "nanoseconds": time.Nanosecond,
}

var mappedRoles = map[string]role{
	"time": roleTime, "ip": roleIP, "method": roleMethod, "host": roleHost, "path": rolePath,
	"status": roleStatus, "duration": roleDuration,
}

// mappedRank is above that of every usual name.
const mappedRank = math.MaxUint8

// use is one meaning of a field.
type use struct {
	role  role
	depth uint8         // objects around the usual name
	rank  uint8         // of the values with the lowest depth, the one with the highest rank wins
	name  string        // of a header, cookie or attribute
	unit  time.Duration // of a duration, or 0 if the name does not tell
	seen  *bool         // for a mapping, set when a line has a value
}

func (u *use) outranks(other *use) bool {
	if u.depth != other.depth {
		return u.depth < other.depth
	}
	return u.rank > other.rank
}

// field is a name in a log, with its meanings. Nested JSON keys form a tree.
type field struct {
	path     string // the keys from the root, joined with dots
	uses     []use
	children map[string]*field

	// Lines repeat their keys in the same order, so the JSON parser tries these first.
	literal     string // the key as last written, with its quotes and colon
	first, next *field
}

// names finds and remembers what the fields of a log mean.
type names struct {
	mappings []Mapping
	seen     []bool // by mapping
	root     field
	count    int

	// The fields of formats that have no names are named as in nginx.
	time, client, user, host, request, status, referer, agent, forwardedFor, requestID, cookie *field
	seconds, milliseconds                                                                      *field
	extras, captures                                                                           []*field

	variables []*field // for LogFormat.names
}

// newNames takes a nil format if lines are detected.
func newNames(mappings []Mapping, format *LogFormat) *names {
	n := &names{mappings: mappings, seen: make([]bool, len(mappings))}
	if format != nil {
		for _, name := range format.names {
			n.variables = append(n.variables, n.field(name))
		}
	}
	n.time = n.field("time_local")
	n.client = n.field("remote_addr")
	n.user = n.field("remote_user")
	n.host = n.field("host")
	n.request = n.field("request")
	n.status = n.field("status")
	n.referer = n.field("http_referer")
	n.agent = n.field("http_user_agent")
	n.cookie = n.field("http_cookie")
	n.forwardedFor = n.field("http_x_forwarded_for")
	n.requestID = n.field("http_x_request_id")
	n.seconds = n.field("request_time")
	n.milliseconds = n.field("duration_ms")
	for i := range 64 {
		n.extras = append(n.extras, n.field("extra"+strconv.Itoa(i+1)))
		n.captures = append(n.captures, n.field("capture"+strconv.Itoa(i+1)))
	}
	return n
}

func (n *names) field(name string) *field { return n.child(&n.root, name) }

// child returns the field for a key of parent, which is a JSON object or the root.
func (n *names) child(parent *field, key string) *field {
	if f := parent.children[key]; f != nil {
		return f
	}
	if len(parent.path)+len(key) > maxFieldName {
		return &field{path: strings.Repeat("?", maxFieldName)}
	}
	key = strings.Clone(key)
	f := &field{path: key}
	if parent != &n.root {
		f.path = parent.path + "." + key
	}
	f.uses = n.meanings(f.path)
	if n.count < maxFields {
		if parent.children == nil {
			parent.children = map[string]*field{}
		}
		parent.children[key] = f
		n.count++
	}
	return f
}

// meanings returns the usual meanings of a field and those that mappings give it.
func (n *names) meanings(path string) []use {
	uses := nestedMeanings(path)
	for i, m := range n.mappings {
		u := use{role: roleAttr, rank: mappedRank, seen: &n.seen[i]}
		kind, name, _ := strings.Cut(m.Name, ":")
		var replaced func(use) bool
		switch kind {
		case "header":
			u.role = roleHeaderList
			u.name = name
			replaced = func(o use) bool { return (o.role == roleHeader || o.role == roleHeaderList) && o.name == name }
		case "attr":
			u.name = name
			replaced = func(o use) bool { return o.role == roleUser && name == "user" }
		default:
			u.role = mappedRoles[kind]
			u.unit = m.Unit
			replaced = func(o use) bool { return o.role == u.role && m.Field == noField }
		}
		uses = slices.DeleteFunc(uses, replaced)
		if m.Field == noField || !strings.EqualFold(m.Field, path) {
			continue
		}
		if u.role == roleDuration && u.unit == 0 {
			_, u.unit = cutUnit(path)
			if u.unit == 0 {
				u.unit = time.Second
			}
		}
		uses = append(uses, u)
	}
	return uses
}

func (n *names) unusedMappings() (unused []Mapping) {
	for i, m := range n.mappings {
		if !n.seen[i] && m.Field != noField {
			unused = append(unused, m)
		}
	}
	return unused
}

func usualMeanings(path string) (uses []use) {
	name := normalize(path)
	for r, list := range usualNames {
		if i := slices.Index(list, name); i >= 0 {
			u := use{role: role(r), rank: uint8(len(list) - i), name: name}
			if name == "requesttime" || name == "rt" { // nginx
				u.unit = time.Second
			}
			uses = append(uses, u)
		}
	}
	if stem, unit := cutUnit(path); unit != 0 && slices.Contains(usualNames[roleDuration], normalize(stem)) {
		uses = append(uses, use{role: roleDuration, rank: mappedRank - 1, unit: unit})
	}
	if unit, ok := durationUnits[name]; ok {
		uses = append(uses, use{role: roleUnit, unit: unit})
	}
	if slices.Contains(cloudFrontNames, name) {
		uses = append(uses, use{role: roleCloudFront})
	}
	if cookie, ok := strings.CutPrefix(path, "cookie_"); ok {
		uses = append(uses, use{role: roleCookie, name: cookie})
	}
	if header, ok := usualHeaders[name]; ok {
		return append(uses, use{role: roleHeader, name: header})
	}
	header, r := headerName(path)
	header = textproto.CanonicalMIMEHeaderKey(header)
	switch {
	case header == "Host" && len(uses) == 0:
		uses = append(uses, use{role: roleHost, rank: 1})
	case httpsyntax.IsToken(header) && (len(uses) == 0 || uses[0].role == roleIP):
		uses = append(uses, use{role: r, name: header})
	}
	return uses
}

// headerName returns the request header that a field holds, or "".
func headerName(path string) (string, role) {
	lower := strings.ToLower(path)
	for _, object := range []string{"request.headers.", "req.headers.", "headers.", "request_headers.", "http.request.headers.", "http.request.header."} {
		if name, ok := strings.CutPrefix(lower, object); ok {
			return strings.ReplaceAll(name, "_", "-"), roleHeaderList
		}
	}
	if name, ok := strings.CutPrefix(lower, "cs("); ok { // W3C
		return strings.TrimSuffix(name, ")"), roleHeader
	}
	if name, ok := strings.CutPrefix(path, "request_"); ok && name != "" && 'A' <= name[0] && name[0] <= 'Z' { // Traefik
		return name, roleHeader
	}
	lower = strings.ReplaceAll(lower, "_", "-")
	if name, ok := strings.CutPrefix(lower, "http-"); ok && name != "version" && name != "protocol" { // nginx
		return name, roleHeader
	}
	if strings.HasPrefix(lower, "x-") && !strings.HasPrefix(lower, "x-edge-") { // x-edge is CloudFront's own
		return lower, roleHeader
	}
	return "", roleHeader
}

// normalize keeps the letters and digits of a name, in lower case, so that client_ip,
// clientIP, client.ip and "Client IP" are one name.
func normalize(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 0x80 || isLetter(byte(r)) || isDigit(byte(r)) {
			return r
		}
		return -1
	}, strings.ToLower(name))
}

// cutUnit removes the unit from a name such as duration_ms, durationMs or "Duration (s)".
func cutUnit(name string) (stem string, unit time.Duration) {
	name = strings.TrimRight(name, ")]")
	for i := 1; i < len(name); i++ {
		startsWord := !isLetter(name[i-1]) || (name[i] < 'a' && name[i-1] >= 'a')
		if unit, ok := unitSuffixes[strings.ToLower(name[i:])]; ok && startsWord {
			return name[:i], unit
		}
	}
	return name, 0
}
