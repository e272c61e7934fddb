package tracing

import (
	"bytes"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// exportResponse encodes an ExportTraceServiceResponse, after a field from the future.
func exportResponse(rejected uint64, message string) []byte {
	partial := protowire.AppendVarint([]byte{1 << 3}, rejected)
	partial = protowire.AppendString(append(partial, 2<<3|2), message)
	return protowire.AppendBytes([]byte{9 << 3, 1, 1<<3 | 2}, partial)
}

func TestPartialSuccessIsLoggedAndNotRetried(t *testing.T) {
	const protobuf = "application/x-protobuf"
	for _, test := range []struct {
		contentType string
		response    []byte
		want        string
	}{
		{protobuf, exportResponse(1, "too old\n"), `rejected=1 rejected_total=1 reason="too old\n"`},
		{protobuf + "; charset=utf-8", exportResponse(1, ""), "rejected=1"},
		{protobuf, exportResponse(0, "deprecated"), "warning=deprecated"},
		{protobuf, exportResponse(1, strings.Repeat("é", 100_000)), "reason=" + strings.Repeat("é", 250) + "\n"},
		{protobuf, exportResponse(1, strings.Repeat("x", 5<<20)), "the response is larger"},
		{protobuf, exportResponse(0, ""), ""},
		{protobuf, exportResponse(1, "cut off")[:8], ""},
		{protobuf, nil, ""},
		{"text/plain", exportResponse(1, "not OTLP"), ""},
	} {
		var requests atomic.Int32
		var log bytes.Buffer
		tracer := start(t, Options{
			SampleRatio: 1, Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})),
			Endpoint: serve(t, func(w http.ResponseWriter, _ *http.Request) {
				requests.Add(1)
				w.Header().Set("Content-Type", test.contentType)
				w.Write(test.response)
			}),
		})
		request(tracer, "")
		tracer.provider.ForceFlush(t.Context())
		tracer.Close(t.Context())
		if got := log.String(); requests.Load() != 1 || !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%.40q: %d requests and the log %.200q, want %.200q", test.response, requests.Load(), got, test.want)
		}
	}
}

func TestRepeatedPartialSuccessIsLoggedOnceAMinute(t *testing.T) {
	var out bytes.Buffer
	var l partialLog
	log := slog.New(slog.NewTextHandler(&out, nil))
	began := time.Now()
	for i := range 13 {
		now := began.Add(time.Duration(i) * 5 * time.Second)
		l.add(log, "c", partialSuccess{message: "deprecated"}, now)
		l.add(log, "c", partialSuccess{rejected: 2}, now)
	}
	if got := out.String(); strings.Count(got, "\n") != 4 || !strings.Contains(got, "rejected_total=26") {
		t.Errorf("the log is\n%s", got)
	}
}
