package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
)

func TestOnlyAdmissionsCount(t *testing.T) {
	response := func(status, headers, body string) string {
		return fmt.Sprintf("HTTP/1.1 %s\r\n%sContent-Length: %d\r\n\r\n%s", status, headers, len(body), body)
	}
	ok := func(body string) string { return response("200 OK", "", body) }
	from := func(source string) string { return strings.Replace(admittedByOwner, "owner", source, 1) }
	const denial = `{"allowed":false,"source":"owner","shadow":false,"denied_by":["default"]}`
	const incremented, bounded = "*2\r\n:7\r\n:1\r\n", "*2\r\n:1\r\n:0\r\n"
	const twoPolicies = "Ratelimit-Remaining: 1\r\nRatelimit-Policy: \"a\";q=2;w=1, \"b\";q=2;w=1\r\n"
	script := &evalsha{admitted: []string{"*2\r", ":", ":1\r"}}
	pair := *batch
	pair.size = 2
	for _, c := range []struct {
		protocol protocol
		answer   string
		want     tally // zero: an error
	}{
		{single, ok(admittedByOwner), tally{admitted: 1}},
		{single, ok(from("share")), tally{admitted: 1, shares: 1}},
		{single, ok(from("standby")), tally{admitted: 1}},
		{single, response("503 Service Unavailable", "", ""), tally{refused: 1}},
		{single, ok(from("fail_open")), tally{}},
		{single, ok(denial), tally{}},
		{single, "HTTP/1.1 200 OK\r\n\r\n" + admittedByOwner, tally{}},
		{&pair, ok(admittedByOwner + from("share")), tally{admitted: 2, shares: 1}},
		{&pair, ok(admittedByOwner + denial), tally{}},
		{&mayDeny{pair}, ok(admittedByOwner + denial), tally{admitted: 1}},
		{&mayDeny{pair}, ok(denial), tally{}},
		{gateway{}, response("200 OK", "Ratelimit-Remaining: 1\r\n", ""), tally{admitted: 1}},
		{gateway{}, response("429 Too Many Requests", "Ratelimit-Remaining: 0\r\n", ""), tally{}},
		{gateway{}, ok(""), tally{}},
		{described{2}, ok(admittedByOwner + `"name":"a","name":"b"`), tally{admitted: 1}},
		{described{3}, ok(admittedByOwner + `"name":"a","name":"b"`), tally{}},
		{described{1}, ok(denial + `"name":"a"`), tally{}},
		{appRequest{2}, response("200 OK", twoPolicies, ""), tally{admitted: 1}},
		{appRequest{3}, response("200 OK", twoPolicies, ""), tally{}},
		{webRequest{}, "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n", tally{admitted: 1}},
		{webRequest{}, response("500 Internal Server Error", "", ""), tally{}},
		{webRequest{headers: true}, response("200 OK", "X-RateLimit-Remaining: 1\r\n", ""), tally{admitted: 1}},
		{webRequest{headers: true}, response("200 OK", "ratelimit-remaining: 1\r\nx-ratelimit-status: degraded\r\n", ""), tally{}},
		{webRequest{headers: true}, ok(""), tally{}},
		{leases("a"), ok(`{"released":true}`), tally{admitted: 1}},
		{leases("a"), ok(`{"released":false}`), tally{}},
		{leases("a"), ok(from("fail_open") + `"lease":"x"`), tally{}},
		{settlements("a", 2, 1), ok(denial), tally{}},
		{&sliding{reply: ":10000\r\n"}, ":10000\r\n", tally{admitted: 1}},
		{&sliding{reply: ":10000\r\n"}, ":1\r\n", tally{}},
		{increx{2}, incremented + incremented, tally{admitted: 2}},
		{increx{2}, bounded + incremented, tally{}},
		{increx{2}, incremented + bounded, tally{}},
		{increx{2}, incremented, tally{}},
		{increx{2}, "-ERR unknown command\r\n", tally{}},
		{script, incremented, tally{admitted: 1}},
		{script, bounded, tally{}},
		{script, "-NOSCRIPT No matching script\r\n", tally{}},
	} {
		got, err := c.protocol.readAnswer(bufio.NewReader(iotest.OneByteReader(strings.NewReader(c.answer))))
		if (err != nil) != (c.want == tally{}) || (err == nil && got != c.want) {
			t.Errorf("%q: got %+v, %v; want %+v", c.answer, got, err, c.want)
		}
	}
}

func TestOnlyAdmissionsOfGubernatorCount(t *testing.T) {
	const admitted, denied, failed = "\x0a\x02\x10\x05", "\x0a\x02\x08\x01", "\x0a\x03\x2a\x01x"
	for answer, want := range map[string]int{admitted + admitted: 2, admitted + denied: 1, failed: 0, admitted[:3]: 0} {
		if got := admissions([]byte(answer)); got != want {
			t.Errorf("%q has %d admissions, want %d", answer, got, want)
		}
	}
}

type fixedService struct {
	rls.UnimplementedRateLimitServiceServer
	code  rls.RateLimitResponse_Code
	limit *rls.RateLimitResponse_RateLimit
	err   error
	calls atomic.Int64
}

func (s *fixedService) ShouldRateLimit(context.Context, *rls.RateLimitRequest) (*rls.RateLimitResponse, error) {
	s.calls.Add(1)
	return &rls.RateLimitResponse{OverallCode: s.code, Statuses: []*rls.RateLimitResponse_DescriptorStatus{{CurrentLimit: s.limit}}}, s.err
}

func TestOnlyAdmittedShouldRateLimitCounts(t *testing.T) {
	limit := &rls.RateLimitResponse_RateLimit{RequestsPerUnit: 1}
	for name, service := range map[string]*fixedService{
		"admitted":  {code: rls.RateLimitResponse_OK, limit: limit},
		"denied":    {code: rls.RateLimitResponse_OVER_LIMIT, limit: limit},
		"unmatched": {code: rls.RateLimitResponse_OK},
		"failed":    {err: errors.New("no rules")},
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := grpc.NewServer()
		rls.RegisterRateLimitServiceServer(server, service)
		go server.Serve(listener)
		calls, err := shouldRateLimit(listener.Addr().String(), time.Now().Add(50*time.Millisecond))
		server.Stop()
		if (err == nil) != (name == "admitted") || (err == nil && int64(calls) != service.calls.Load()) {
			t.Errorf("%s: counted %d of %d calls: %v", name, calls, service.calls.Load(), err)
		}
	}
}
