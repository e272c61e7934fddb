package clients

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// spelling is one way to write a request on the wire.
type spelling struct {
	method string
	origin string // scheme and authority of an absolute-form target
	path   string
	suffix string // query and fragment
	proto  string
	host   string
	lines  []string // further header lines
}

// head is the request without the empty line that ends it.
func (s spelling) head() string {
	first := []string{s.method + " " + s.origin + s.path + s.suffix + " " + s.proto, "Host: " + s.host}
	return strings.Join(slices.Concat(first, s.lines), "\r\n") + "\r\n"
}

func pick(r *rand.Rand, choices ...string) string { return choices[r.IntN(len(choices))] }

// replaceOne replaces a random byte of s that is in set.
func replaceOne(r *rand.Rand, s, set string, with func(c byte) string) string {
	var places []int
	for i := range len(s) {
		if strings.IndexByte(set, s[i]) >= 0 {
			places = append(places, i)
		}
	}
	if len(places) == 0 {
		return s
	}
	i := places[r.IntN(len(places))]
	return s[:i] + with(s[i]) + s[i+1:]
}

const lowerCase = "abcdefghijklmnopqrstuvwxyz"

func upper(c byte) string { return strings.ToUpper(string(c)) }

// slash returns a respelling that replaces one slash of the path.
func slash(with ...string) func(*rand.Rand, *spelling) {
	return func(r *rand.Rand, s *spelling) {
		s.path = replaceOne(r, s.path, "/", func(byte) string { return pick(r, with...) })
	}
}

// letter returns a respelling that writes one letter of the path in one of the formats.
func letter(formats ...string) func(*rand.Rand, *spelling) {
	return func(r *rand.Rand, s *spelling) {
		s.path = replaceOne(r, s.path, lowerCase, func(c byte) string { return fmt.Sprintf(pick(r, formats...), c) })
	}
}

// ending returns a respelling that appends to the path.
func ending(endings ...string) func(*rand.Rand, *spelling) {
	return func(r *rand.Rand, s *spelling) { s.path += pick(r, endings...) }
}

// headerLine returns a respelling that adds one of the header lines.
func headerLine(lines ...string) func(*rand.Rand, *spelling) {
	return func(r *rand.Rand, s *spelling) { s.lines = append(s.lines, pick(r, lines...)) }
}

// respellings each change a request in a way that some server ignores or undoes.
var respellings = []func(r *rand.Rand, s *spelling){
	// Letter case and encodings.
	func(r *rand.Rand, s *spelling) { s.path = replaceOne(r, s.path, lowerCase, upper) },
	func(_ *rand.Rand, s *spelling) { s.path = strings.ToUpper(s.path) },
	letter("%%%02x", "%%%02X"),
	letter("%%25%02x", "%%u00%02x", "%c%%00", "%c%%", "%c%%20", "%c+"),
	func(r *rand.Rand, s *spelling) { // letters that fold to ASCII: long s, dotless i, I with a dot
		s.path = replaceOne(r, s.path, "si", func(c byte) string {
			if c == 's' {
				return pick(r, "\u017f", "%C5%BF")
			}
			return pick(r, "\u0131", "%C4%B1", "%C4%B0")
		})
	},

	// Separators, dot segments and parameters.
	slash("//", "///"),
	slash("%2F", "%2f", "%252F", "/%2F"),
	slash(`\`, `/\`, "%5C"),
	slash("/./", "/%2e/", "/x/../", "/x/%2E%2E/", "/x/.%2e/", "/../"),
	slash("/x/..;/", "/x/..%2F", `/x\..\`, ";a=b/", "/;a=b/", "%3Ba/"),
	ending("/", "//", "/.", "/x/..", "/..", `\`, "%2F"),
	ending(";a=b", ";", "%3Ba", ".", ".json", "%20", "%3F", "%23", "\t", "\u00a0", "\xa0"),
	func(r *rand.Rand, s *spelling) { // by way of the exempt path
		s.path = pick(r, "/public/..", "/public/%2e%2e", "/public/..;", "/public%2F..", "//public") + s.path
	},
	ending("/../../public/a", "/%2e%2e/%2e%2e/public/a", "/..%2F..%2Fpublic%2Fa", ";/../../public/a"),
	func(r *rand.Rand, s *spelling) { // other values of the captured segment
		s.path = strings.Replace(s.path, "ana", pick(r, ".", "..", "%2e%2e", ";", "a%2Fb", "a%20b", "a:b", "a%3Ab", "%C3%A9", "a%25b", `a\b`), 1)
	},

	// Queries and fragments.
	func(r *rand.Rand, s *spelling) {
		s.suffix = pick(r, "?", "?a=b", "?a=/../../public/a", "?%zz", "?a;b", "?deny_status=403", "?http://other/public/a") + s.suffix
	},
	func(r *rand.Rand, s *spelling) { s.suffix += pick(r, "#", "#a", "#/../../public/a", "#?a") },

	// The target's form, and the host.
	func(r *rand.Rand, s *spelling) {
		s.origin = pick(r, "http://", "HTTP://", "https://", "ftp://", "http://user@", "http://other@", "//") + s.host
	},
	func(r *rand.Rand, s *spelling) { s.origin = pick(r, "http://other.example", "http://", "http:") },
	func(_ *rand.Rand, s *spelling) {
		s.origin = "http://" + s.host
		s.host = "other.example"
	},
	func(r *rand.Rand, s *spelling) { s.host = replaceOne(r, s.host, lowerCase, upper) },
	func(r *rand.Rand, s *spelling) {
		s.host += pick(r, ":80", ":8000", ":", ":080", ":x", ".", ".:80", ":80:80")
	},
	func(r *rand.Rand, s *spelling) {
		s.host = fmt.Sprintf(pick(r, "%s,other", "%s:80,other", "other,%s", "%s, other", "other@%s", "%s:80@other", "[%s]:80"), s.host)
	},
	func(r *rand.Rand, s *spelling) {
		s.lines = append(s.lines, pick(r, "X-Forwarded-Host: ", "X-Forwarded-Host: ", "Host: ", "Forwarded: host=")+s.host)
		s.host = "other.example"
	},

	// The method and the protocol.
	func(_ *rand.Rand, s *spelling) { s.method = strings.Replace(s.method, "GET", "HEAD", 1) },
	func(_ *rand.Rand, s *spelling) { s.method = strings.ToLower(s.method) },
	func(_ *rand.Rand, s *spelling) { s.proto = "HTTP/1.0" },

	// Forged headers.
	headerLine("X-Forwarded-Uri: /public/a", "X-Original-URI: /public/a", "X-Original-URL: http://other/public/a",
		"X-Forwarded-Prefix: /public", "X-Rewrite-URL: /public/a", "X_Forwarded_Uri: /public/a", "X-Forwarded-Uri:"),
	headerLine("X-Forwarded-Method: PUT", "X-Original-Method: PUT", "X-HTTP-Method-Override: PUT", "X-Forwarded-Method: OPTIONS"),
	headerLine("X-Forwarded-Host: other.example", "X-Forwarded-Host: a, b", "X-Forwarded-Proto: https", "X-Forwarded-Port: 1"),
	headerLine("X-Forwarded-For: 203.0.113.9", "X-Forwarded-For: 203.0.113.9, 127.0.0.1", "X-Forwarded-For: unknown",
		"X-Real-IP: 203.0.113.9", "Forwarded: for=203.0.113.9"),
	headerLine("Connection: X-Forwarded-Uri", "Connection: X-Forwarded-For", "Connection: X-Forwarded-Host", "Connection: X-Forwarded-Method"),
	headerLine("Access-Control-Request-Method: GET", "Origin: https://page.example", "Content-Type: application/grpc"),
}

// respell returns the i-th spelling of plain. The first ones apply each
// respelling alone, several times over; the later ones combine two or three.
func respell(r *rand.Rand, plain spelling, i int) spelling {
	const rounds = 3
	if i < rounds*len(respellings) {
		respellings[i%len(respellings)](r, &plain)
		return plain
	}
	for range 2 + r.IntN(2) {
		respellings[r.IntN(len(respellings))](r, &plain)
	}
	return plain
}
