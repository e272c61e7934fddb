package envoy_test

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/testnode"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/server/envoy"
)

// raw returns a message that is encoded as data.
func raw(data []byte) proto.Message {
	m := new(emptypb.Empty)
	m.ProtoReflect().SetUnknown(data)
	return m
}

func (s *service) callRaw(data []byte) (*rls.RateLimitResponse, error) {
	response := new(rls.RateLimitResponse)
	return response, s.conn.Invoke(s.t.Context(), rls.RateLimitService_ShouldRateLimit_FullMethodName, raw(data), response)
}

func TestValuesThatAreNotUTF8AreCountedAsBytes(t *testing.T) {
	run(t, envoy.Settings{DynamicMetadata: true}, twoLimits, func(t *testing.T, s *service) {
		data, _ := proto.Marshal(request(desc("a=???"), desc("???=1")))
		for _, step := range []struct{ value, want string }{
			{"ab\xff", "OK: OK 1/2, OK"},
			{"ab\xfe", "OK: OK 1/2, OK"},
			{"ab\xff", "OK: OK 0/2, OK"},
			{"ab\xff", "OVER: OVER 0/2, OK"},
		} {
			response, err := s.callRaw(bytes.ReplaceAll(data, []byte("???"), []byte(step.value)))
			if got := summary(response); err != nil || got != step.want {
				t.Errorf("%q: got %s, %v; want %s", step.value, got, err, step.want)
			}
		}
	})
}

func TestCallsThatCannotBeDecodedAreCountedAndLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := new(events)
		log := new(bytes.Buffer)
		s := serve(t, testnode.Start(t, murmurate.Options{Observer: e}), envoy.Options{Logger: slog.New(slog.NewTextHandler(log, nil))})
		s.load(twoLimits)
		for name, call := range map[string]func(){
			"truncated": func() {
				_, err := s.callRaw([]byte("\x12\x09secret"))
				wantStatus(t, err, codes.Internal, "not a RateLimitRequest")
			},
			"truncated entry": func() {
				_, err := s.callRaw([]byte("\x12\x04\x0a\x02\x0a\x09"))
				wantStatus(t, err, codes.Internal, "not a RateLimitRequest")
			},
			"too large": func() { s.expectError(codes.ResourceExhausted, "", request(desc("a="+strings.Repeat("x", 256<<10)))) },
			"JSON":      func() { s.post(strings.NewReader(`{"domain": "secret`+"\xff"+`"}`), 400, "not a RateLimitRequest") },
		} {
			time.Sleep(time.Minute)
			e.list = nil
			log.Reset()
			call()
			synctest.Wait()
			if len(e.list) != 2 || !strings.Contains(log.String(), "cannot decode") || strings.Contains(log.String(), "secret") {
				t.Errorf("%s: events %q, log %q", name, e.list, log)
			}
		}
		s.expect("OK: OK 1/2", desc("a=1"))
		wantStatus(t, s.conn.Invoke(t.Context(), "/old.Service/Call", raw(nil), raw(nil)), codes.Unimplemented, "")
		if got := s.server.FailedCalls(); got != 4 {
			t.Errorf("%d gRPC calls failed, want 4", got)
		}
	})
}

func TestCountsAreCheckedBeforeDecoding(t *testing.T) {
	s := serve(t, testnode.Start(t, murmurate.Options{}), envoy.Options{})
	s.load(twoLimits)
	many := strings.Repeat("{},", 87_000) + "{}"
	for body, want := range map[string]string{
		`{"domain":"d\"[","descriptors":[` + many + `]}`:               "87001 descriptors",
		`{"domain":"d","descriptors":[{},{"entries":[` + many + `]}]}`: "descriptors[1] has 87001 entries",
		`{"domain":"d","descriptors":[{"entries":[` + many:             "descriptors[0] has 87001 entries",
	} {
		w := httptest.NewRecorder()
		allocations := testing.AllocsPerRun(1, func() {
			s.server.ServeJSON(w, httptest.NewRequest(http.MethodPost, "/json", strings.NewReader(body)))
		})
		if !strings.Contains(w.Body.String(), want) || allocations > 5000 {
			t.Errorf("%v allocations and %.200q, want few and %q", allocations, w.Body, want)
		}
	}
	allocations := testing.AllocsPerRun(1, func() {
		_, err := s.callRaw(bytes.Repeat([]byte("\x12\x00"), 87_000))
		wantStatus(t, err, codes.InvalidArgument, "87000 descriptors")
	})
	if allocations > 5000 {
		t.Errorf("%v allocations over gRPC", allocations)
	}
}

func TestStalledCallsStayWithinTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memory = 50 << 20
		b := budget.New(memory, slog.New(slog.DiscardHandler))
		s := serve(t, testnode.Start(t, murmurate.Options{}), envoy.Options{Budget: b})
		s.load(twoLimits)
		var streams []grpc.ClientStream
		for range 5 {
			conn := s.dial()
			for range 10 {
				stream, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true}, rls.RateLimitService_ShouldRateLimit_FullMethodName)
				if err != nil || stream.SendMsg(request(desc("a="+strings.Repeat("x", 200<<10)))) != nil { // and the call never ends
					t.Fatal("cannot send a call", err)
				}
				streams = append(streams, stream)
			}
			time.Sleep(time.Second)
		}
		if u := b.Usage()[1]; u.Bytes > memory/4 || u.Dropped == 0 {
			t.Errorf("usage is %+v, want connections dropped", u)
		}
		wantStatus(t, streams[0].RecvMsg(raw(nil)), codes.Unavailable, "")
		s.call(request(slices.Repeat([]*descriptor{desc("b=" + strings.Repeat("x", 400))}, 512)...))
		time.Sleep(10 * time.Second)
		if u := b.Usage()[1]; u.Bytes != 0 {
			t.Errorf("after the calls have timed out: %+v", u)
		}
		s.server.Close()
		synctest.Wait()
		if b.Usage()[0].Bytes != 0 {
			t.Errorf("after Close: %+v", b.Usage())
		}
	})
}
