package main

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
)

func TestOnlyAdmittedIncrexCounts(t *testing.T) {
	const admitted, denied = "*2\r\n:7\r\n:1\r\n", "*2\r\n:1\r\n:0\r\n"
	for replies, counts := range map[string]bool{
		admitted + admitted:        true,
		denied + admitted:          false,
		admitted + denied:          false,
		admitted:                   false,
		"-ERR unknown command\r\n": false,
	} {
		client, server := net.Pipe()
		go func() {
			io.WriteString(server, replies[:5])
			io.WriteString(server, replies[5:])
			server.Close()
		}()
		if err := readAdmissions(client, make([]byte, 100), 2); (err == nil) != counts {
			t.Errorf("%q: %v", replies, err)
		}
		client.Close()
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
		if (err == nil) != (name == "admitted") || err == nil && int64(calls) != service.calls.Load() {
			t.Errorf("%s: counted %d of %d calls: %v", name, calls, service.calls.Load(), err)
		}
	}
}

func TestGroupsThatWereNotMeasuredKeepTheirSetup(t *testing.T) {
	file := filepath.Join(t.TempDir(), "setups.json")
	if err := os.WriteFile(file, []byte(`{"hot":"Monday","protocols":"Monday","table":"Monday"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	setups, err := update(file, map[string]string{"protocols": "Tuesday"})
	if want := "- `-groups hot,table` on Monday.\n- `-groups protocols` on Tuesday.\n"; err != nil || listSetups(setups) != want {
		t.Errorf("got\n%s(%v), want\n%s", listSetups(setups), err, want)
	}
}

func TestComparisonsGoByEachRoundsRatio(t *testing.T) {
	f := figures{
		redisPlain + rate: {100, 200}, redisPlain + cpu: {4, 2}, redisPlain + busy: {99}, redisPlain + loadBusy: {80},
		oursPlain + rate: {50, 100}, oursPlain + cpu: {8, 4}, oursPlain + busy: {98}, oursPlain + loadBusy: {40},
	}
	want := `| INCREX, Redis | 150 (100 to 200) | 3 (2 to 4) | 99, 80 | | |
| INCREX, Murmurate | 75 (50 to 100) | 6 (4 to 8) | 98, 40 | 0.5 | 2 |
`
	if _, got, _ := strings.Cut(f.comparisons(), "---|\n"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
