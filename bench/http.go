package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strconv"
)

// overHTTP connects a generator to a system's first node.
func overHTTP(p protocol) connector {
	return func(l *lab, s *system) (driver, error) {
		g, err := l.newGenerator(p, s.http[:1], s.tls, connections)
		return g.saturate, err
	}
}

func appendKey(b []byte, key int64) []byte { return strconv.AppendInt(append(b, "user:"...), key, 10) }

// jsonAPI is a protocol that posts checks as JSON.
type jsonAPI struct {
	path string
	size int // checks in a request
	// The body is open, then each key between before and after, then end.
	open, before, after, end string
	// signs are what an answer contains once for each check that the key's owner admitted.
	signs []string
}

var (
	single = &jsonAPI{
		path: "/v1/check", size: 1, before: `{"policy":"default","key":"`, after: `"}`,
		signs: []string{`{"allowed":true`, `"source":"owner"`},
	}
	// batch has long answers, so it looks for one sign only, which begins with a rare letter.
	batch = &jsonAPI{
		path: "/v1/check/batch", size: batchSize, open: `{"checks":[`, before: single.before, after: single.after, end: "]}",
		signs: []string{`wner","shadow":false,"denied_by":[]`},
	}
	guberJSON = &jsonAPI{
		path: "/v1/GetRateLimits", size: 1, open: `{"requests":[`, before: `{"name":"default","unique_key":"`,
		after: fmt.Sprintf(`","hits":1,"limit":%d,"duration":%d}`, limitCount, limitPeriod.Milliseconds()), end: "]}",
		signs: []string{"UNDER_LIMIT", `"error":""`},
	}
)

// checkOf returns the protocol of single checks of another policy.
func checkOf(policy string) *jsonAPI {
	check := *single
	check.before = `{"policy":"` + policy + `","key":"`
	return &check
}

func (a *jsonAPI) appendBody(b []byte, next func() int64) []byte {
	b = append(b, a.open...)
	for i := range a.size {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(appendKey(append(b, a.before...), next()), a.after...)
	}
	return append(b, a.end...)
}

func (a *jsonAPI) appendRequest(b []byte, next func() int64) []byte {
	return wrapInPost(a.appendBody(b, next), len(b), a.path)
}

// wrapInPost turns the body b[start:] into a request. The body is written first, to learn its length.
func wrapInPost(b []byte, start int, path string) []byte {
	end := len(b)
	b = append(append(append(b, "POST "...), path...), " HTTP/1.1\r\nHost: bench\r\nContent-Type: application/json\r\nContent-Length: "...)
	b = append(append(strconv.AppendInt(b, int64(end-start), 10), "\r\n\r\n"...), b[start:end]...)
	return append(b[:start], b[end:]...)
}

func (a *jsonAPI) readAnswer(in *bufio.Reader) (tally, error) {
	r, err := readResponse(in)
	if err != nil {
		return tally{}, err
	}
	if r.status == http.StatusServiceUnavailable {
		return tally{refused: a.size}, nil
	}
	return a.count(r.body)
}

// count verifies that body admits every check, and that each was counted somewhere.
func (a *jsonAPI) count(body []byte) (tally, error) {
	byOwner := a.size
	for _, sign := range a.signs {
		byOwner = min(byOwner, bytes.Count(body, []byte(sign)))
	}
	if byOwner == a.size {
		return tally{admitted: a.size}, nil
	}
	admittedBy := func(source string) int {
		return bytes.Count(body, []byte(`"source":"`+source+`","shadow":false,"denied_by":[]`))
	}
	fromShare := admittedBy("share")
	if byOwner+fromShare+admittedBy("standby") != a.size {
		return tally{}, fmt.Errorf("not all checks were counted and admitted: %.400s", body)
	}
	return tally{admitted: a.size, shares: fromShare}, nil
}

// gateway is the protocol of a reverse proxy that asks /gateway.
type gateway struct{}

func (gateway) appendRequest(b []byte, next func() int64) []byte {
	b = append(b, "GET /gateway HTTP/1.1\r\nHost: bench\r\nX-Forwarded-Method: GET\r\nX-Forwarded-Host: api.example.com\r\n"+
		"X-Forwarded-Uri: /search?q=gopher\r\nX-Forwarded-For: 203.0.113.9\r\nX-Api-Key: "...)
	return append(appendKey(b, next()), "\r\n\r\n"...)
}

func (gateway) readAnswer(in *bufio.Reader) (tally, error) {
	r, err := readResponse(in)
	if err == nil && !r.admitted() {
		err = fmt.Errorf("not admitted by a limit: status %d: %.400s", r.status, r.body)
	}
	return tally{admitted: 1}, err
}

// response is what the benchmarks need of an HTTP response.
type response struct {
	status   int
	limited  bool   // it has RateLimit-Remaining or X-RateLimit-Remaining
	policies int    // in RateLimit-Policy
	degraded bool   // it has X-RateLimit-Status
	body     []byte // valid until the next read
}

// admitted reports whether a limit has counted and admitted the request.
func (r response) admitted() bool { return r.status == http.StatusOK && r.limited && !r.degraded }

// isHeader ignores case. It compares the lengths first, which keeps the generator cheap.
func isHeader(name []byte, want string) bool {
	return len(name) == len(want) && bytes.EqualFold(name, []byte(want))
}

// readResponse reads a response that has a Content-Length and fits in's buffer.
// http.ReadResponse would cost more than the fastest server.
func readResponse(in *bufio.Reader) (r response, err error) {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return r, err
	}
	_, status, _ := bytes.Cut(line, []byte(" "))
	r.status, err = strconv.Atoi(string(status[:min(3, len(status))]))
	if err != nil {
		return r, fmt.Errorf("invalid status line %.100q", line)
	}
	length := -1
	for len(line) > len("\r\n") {
		line, err = in.ReadSlice('\n')
		if err != nil {
			return r, err
		}
		name, value, _ := bytes.Cut(line, []byte(":"))
		switch {
		case isHeader(name, "Content-Length"):
			length, err = strconv.Atoi(string(bytes.TrimSpace(value)))
			if err != nil {
				return r, err
			}
		case isHeader(name, "Ratelimit-Remaining"), isHeader(name, "X-Ratelimit-Remaining"):
			r.limited = true
		case isHeader(name, "Ratelimit-Policy"):
			r.policies += bytes.Count(value, []byte(";q="))
		case isHeader(name, "X-Ratelimit-Status"):
			r.degraded = true
		}
	}
	if length < 0 {
		return r, errors.New("the response has no Content-Length")
	}
	r.body, err = in.Peek(length)
	if err == nil {
		_, err = in.Discard(length)
	}
	return r, err
}
