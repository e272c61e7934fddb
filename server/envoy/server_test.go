package envoy_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/server/envoy"
	"github.com/murmurate/murmurate/server/envoy/rules"
)

const (
	serving    = healthpb.HealthCheckResponse_SERVING
	notServing = healthpb.HealthCheckResponse_NOT_SERVING
)

func (s *service) expectHealth(want healthpb.HealthCheckResponse_ServingStatus) {
	s.t.Helper()
	client := healthpb.NewHealthClient(s.conn)
	list, err := client.List(s.t.Context(), &healthpb.HealthListRequest{})
	if err != nil {
		s.t.Fatal(err)
	}
	for _, name := range []string{"", "ratelimit"} {
		got, err := client.Check(s.t.Context(), &healthpb.HealthCheckRequest{Service: name})
		if got.GetStatus() != want || list.GetStatuses()[name].GetStatus() != want {
			s.t.Errorf("health of %q: %v, %v, listed %v; want %v", name, got, err, list, want)
		}
	}
}

func TestHealthNamesAndDraining(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		s.expectHealth(serving)
		_, err := healthpb.NewHealthClient(s.conn).Check(t.Context(), &healthpb.HealthCheckRequest{Service: "other"})
		wantStatus(t, err, codes.NotFound, "ratelimit")
		s.server.Drain()
		s.expectHealth(notServing)
		s.expect("OK: OK 1/2", desc("a=1"))
	})
}

func TestHealthCanRequireRules(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		s.server.SetRules(nil)
		s.expectHealth(serving)
		s.server.SetSettings(envoy.Settings{HealthRequiresRules: true})
		s.expectHealth(notServing)
		if err := s.reload(rules.Options{}); err != nil {
			t.Fatal(err)
		}
		s.expectHealth(notServing)
		s.expect("OK: OK", desc("a=1"))
		s.load(twoLimits)
		s.expectHealth(serving)
	})
}

func TestHealthWatchFollowsTheNodeAndDoesNotDelayShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ready atomic.Bool
		s := serve(t, testnode.Start(t, murmurate.Options{}), envoy.Options{Ready: ready.Load})
		watch, err := healthpb.NewHealthClient(s.conn).Watch(t.Context(), &healthpb.HealthCheckRequest{Service: "ratelimit"})
		if err != nil {
			t.Fatal(err)
		}
		next := func(want healthpb.HealthCheckResponse_ServingStatus) {
			t.Helper()
			if got, err := watch.Recv(); got.GetStatus() != want {
				t.Fatalf("got %v, %v; want %v", got, err, want)
			}
		}
		next(notServing)
		ready.Store(true)
		next(serving)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := errors.Join(s.server.Shutdown(ctx), <-s.served); err != nil {
			t.Errorf("Shutdown and Serve: %v", err)
		}
		next(notServing)
	})
}

// begin starts a call and sends no message yet.
func (s *service) begin(conn *grpc.ClientConn) grpc.ClientStream {
	s.t.Helper()
	stream, err := conn.NewStream(s.t.Context(), &grpc.StreamDesc{}, rls.RateLimitService_ShouldRateLimit_FullMethodName)
	if err != nil {
		s.t.Fatal(err)
	}
	return stream
}

func TestShutdownWaitsForCallsUntilItsDeadline(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		slow := s.begin(s.conn)
		stalled := s.begin(s.conn)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		done := make(chan error)
		go func() { done <- s.server.Shutdown(ctx) }()

		time.Sleep(time.Second)
		response := new(rls.RateLimitResponse)
		if err := errors.Join(slow.SendMsg(request(desc("a=1"))), slow.RecvMsg(response)); err != nil || summary(response) != "OK: OK 1/2" {
			t.Errorf("a call in progress got %v, %v", response, err)
		}
		if err := <-done; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Shutdown: %v", err)
		}
		wantStatus(t, stalled.RecvMsg(response), codes.Unavailable, "")
	})
}

func TestConnectionsOutlastTheListener(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		s := serve(t, testnode.Start(t, murmurate.Options{}), envoy.Options{Request: func() { requests.Add(1) }})
		s.load(twoLimits)
		s.expectHealth(serving)
		_ = s.listener.Close()
		if <-s.served == nil {
			t.Error("Serve hid the listener's error")
		}
		s.expect("OK: OK 1/2", desc("a=1"))
		if requests.Load() != 1 {
			t.Errorf("Request was called %d times, want once", requests.Load())
		}
	})
}

func (s *service) reflect(ctx context.Context, r *reflectionpb.ServerReflectionRequest) (*reflectionpb.ServerReflectionResponse, error) {
	stream, err := reflectionpb.NewServerReflectionClient(s.conn).ServerReflectionInfo(ctx)
	if err != nil {
		return nil, err
	}
	_ = stream.Send(r) // Recv has the error
	return stream.Recv()
}

func TestReflectionDescribesTheService(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		const name = "envoy.service.ratelimit.v3.RateLimitService"
		list, err := s.reflect(t.Context(), &reflectionpb.ServerReflectionRequest{MessageRequest: &reflectionpb.ServerReflectionRequest_ListServices{}})
		if !slices.ContainsFunc(list.GetListServicesResponse().GetService(), func(s *reflectionpb.ServiceResponse) bool { return s.GetName() == name }) {
			t.Errorf("services: %v, %v", list, err)
		}
		files, err := s.reflect(t.Context(), &reflectionpb.ServerReflectionRequest{
			MessageRequest: &reflectionpb.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: name},
		})
		if len(files.GetFileDescriptorResponse().GetFileDescriptorProto()) == 0 {
			t.Errorf("files: %v, %v", files, err)
		}
	})
}

func TestTokens(t *testing.T) {
	run(t, envoy.Settings{Tokens: access.ShortForms([]string{"admin"}, nil)}, twoLimits, func(t *testing.T, s *service) {
		try := func(header string, code codes.Code, text string) {
			t.Helper()
			ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", header)
			_, err := s.client.ShouldRateLimit(ctx, request(desc("b=1")))
			wantStatus(t, err, code, text)
			_, err = s.reflect(ctx, &reflectionpb.ServerReflectionRequest{MessageRequest: &reflectionpb.ServerReflectionRequest_ListServices{}})
			wantStatus(t, err, code, text)
		}
		try("", codes.OK, "") // admin tokens alone leave checks open

		s.server.SetSettings(envoy.Settings{Tokens: access.ShortForms([]string{"admin"}, []string{"old"})})
		s.expectError(codes.Unauthenticated, "a token is required", request(desc("b=1")))
		try("Basic old", codes.Unauthenticated, "a token is required")
		try("Bearer ol", codes.Unauthenticated, "invalid token")
		try("Bearer old", codes.OK, "")
		try("bearer admin", codes.OK, "")
		s.expectHealth(serving)

		s.server.SetSettings(envoy.Settings{Tokens: access.ShortForms(nil, []string{"new"})})
		try("Bearer old", codes.Unauthenticated, "invalid token")
		try("Bearer new", codes.OK, "")

		s.server.SetSettings(envoy.Settings{})
		s.expect("OK: OK 1/5", costing("b=1", 0)) // refused calls were not charged
	})
}

func TestTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cert, key := testkit.SelfSigned(t)
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		// A reloading configuration, as the daemon's is.
		s := serve(t, testnode.Start(t, murmurate.Options{}), envoy.Options{TLS: &tls.Config{
			GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
				return &tls.Config{Certificates: []tls.Certificate{pair}}, nil
			},
		}})
		s.load(twoLimits)
		s.expectError(codes.Unavailable, "", request(desc("a=1")))

		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(cert)
		s.client = rls.NewRateLimitServiceClient(s.dial(grpc.WithTransportCredentials(credentials.NewClientTLSFromCert(roots, ""))))
		s.expect("OK: OK 1/2", desc("a=1"))
	})
}

func TestMaxConnectionAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, testnode.Start(t, murmurate.Options{}), envoy.Options{MaxConnectionAge: 20 * time.Second})
		s.load(twoLimits)
		s.expect("OK: OK 1/2", desc("a=1"))
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s.conn.WaitForStateChange(ctx, connectivity.Ready)
		if age := time.Since(began); age < 18*time.Second || age > 22*time.Second {
			t.Errorf("the connection lasted %v", age)
		}
		s.expect("OK: OK 0/2", desc("a=1"))
	})
}

// gRPC's client pings at most every 10 s, so this sends the frames itself.
func TestKeepalivePingsOnAnIdleConnectionAreAnswered(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		conn, err := s.listener.Dial()
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		frames := http2.NewFramer(conn, conn)
		if _, err := conn.Write([]byte(http2.ClientPreface)); errors.Join(err, frames.WriteSettings()) != nil {
			t.Fatal("cannot connect")
		}
		for i := range 20 {
			time.Sleep(100 * time.Millisecond)
			if err := frames.WritePing(false, [8]byte{}); err != nil {
				t.Fatalf("ping %d: %v", i, err)
			}
			for answered := false; !answered; {
				frame, err := frames.ReadFrame()
				if err != nil || frame.Header().Type == http2.FrameGoAway {
					t.Fatalf("ping %d: %v, %v", i, frame, err)
				}
				answered = frame.Header().Type == http2.FramePing
			}
		}
	})
}

func TestLimitsOnARequestsSize(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(_ *testing.T, s *service) {
		descriptors := slices.Repeat([]*descriptor{desc("a=1")}, 513)
		s.expectError(codes.InvalidArgument, "513 descriptors: send at most 512", request(descriptors...))
		s.expectError(codes.InvalidArgument, "65 entries: send at most 64", request(desc("a=1"), desc(strings.Repeat("a=1,", 64)+"a=1")))
		s.expectError(codes.ResourceExhausted, "262144", request(desc("a="+strings.Repeat("x", 256<<10))))

		s.expect("OK: OK, OK 1/2", desc(strings.Repeat("a=1,", 63)+"a=1"), desc("a="+strings.Repeat("x", 250<<10)))
		s.call(request(descriptors[:512]...))
		s.expect("OK: OK 487/1000", overriding("a=1", 1000, perMinute))
	})
}

func TestLimitsOnStalledCalls(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		var last grpc.ClientStream
		for range 4 {
			conn := s.dial()
			for range 512 {
				last = s.begin(conn)
			}
		}
		synctest.Wait()
		s.expect("OK: OK 1/2", desc("a=1"))
		s.expectHealth(serving)
		synctest.Sleep(10 * time.Second)
		wantStatus(t, last.RecvMsg(new(rls.RateLimitResponse)), codes.DeadlineExceeded, "")
		s.expect("OK: OK 0/2", desc("a=1"))
	})
}

func TestLimitsOnStalledHealthCalls(t *testing.T) {
	run(t, envoy.Settings{}, twoLimits, func(t *testing.T, s *service) {
		open := func(conn *grpc.ClientConn, method string) grpc.ClientStream {
			stream, err := conn.NewStream(t.Context(), &grpc.StreamDesc{}, method)
			if err != nil {
				t.Fatal(err)
			}
			return stream
		}
		for _, method := range []string{healthpb.Health_Watch_FullMethodName, healthpb.Health_Check_FullMethodName} {
			s.expectHealth(serving)
			synctest.Wait()
			conn := s.dial()
			for range 512 {
				open(conn, method)
			}
			synctest.Wait()
			wantStatus(t, open(s.conn, method).RecvMsg(new(healthpb.HealthCheckResponse)), codes.ResourceExhausted, "512 calls")
			s.expect("OK: OK 2/2", costing("a=1", 0))
		}
		synctest.Sleep(10 * time.Second)
		s.expectHealth(serving)
	})
}
