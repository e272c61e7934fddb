package tracing

import (
	"iter"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"

	"google.golang.org/protobuf/encoding/protowire"
)

// partialSuccess is what a collector says about a request that it has not accepted without
// reservation. OTLP forbids sending such a request again. The zero value is full success.
type partialSuccess struct {
	// rejected is the number of spans that the collector dropped. If it is 0, message is a warning.
	rejected int64
	message  string
}

// The numbers of the fields of ExportTraceServiceResponse and ExportTracePartialSuccess, whose
// generated package imports gRPC.
const (
	partialSuccessField = 1
	rejectedSpansField  = 1
	errorMessageField   = 2
)

// maxMessage is how many bytes of a collector's message are logged.
const maxMessage = 500

// parsePartialSuccess reads an ExportTraceServiceResponse, up to its first malformed field.
func parsePartialSuccess(response []byte) (p partialSuccess) {
	for outer := range fields(response) {
		if outer.number != partialSuccessField {
			continue
		}
		for f := range fields(outer.bytes) {
			switch f.number {
			case rejectedSpansField:
				p.rejected = max(int64(f.varint), 0)
			case errorMessageField:
				p.message = strings.ToValidUTF8(string(f.bytes[:min(len(f.bytes), maxMessage)]), "")
			default:
			}
		}
	}
	return p
}

// field is a field of a protobuf message. At most one of varint and bytes is set.
type field struct {
	number protowire.Number
	varint uint64
	bytes  []byte
}

func fields(message []byte) iter.Seq[field] {
	return func(yield func(field) bool) {
		for rest := message; len(rest) > 0; {
			number, kind, size := protowire.ConsumeField(rest)
			if size < 0 {
				return
			}
			_, _, tagSize := protowire.ConsumeTag(rest)
			f := field{number: number}
			switch value := rest[tagSize:size]; kind {
			case protowire.VarintType:
				f.varint, _ = protowire.ConsumeVarint(value)
			case protowire.BytesType:
				f.bytes, _ = protowire.ConsumeBytes(value)
			default:
			}
			if !yield(f) {
				return
			}
			rest = rest[size:]
		}
	}
}

// partialInterval is the least time between two lines of one kind in a partialLog.
const partialInterval = time.Minute

// partialLog logs partial successes, which a collector may repeat for every request.
type partialLog struct {
	mu sync.Mutex
	// rejected counts the rejected spans since the start.
	rejected int64
	// lines is keyed by whether spans were rejected.
	lines logsample.Sampler[bool]
}

func (l *partialLog) add(log *slog.Logger, collector string, p partialSuccess, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rejected += p.rejected
	if p.rejected <= 0 && p.message == "" {
		return
	}
	l.lines.Interval = partialInterval
	switch _, due := l.lines.Due(p.rejected > 0, now); {
	case due && p.rejected > 0:
		log.Warn("the collector rejected spans", "collector", collector, "rejected", p.rejected, "rejected_total", l.rejected, "reason", p.message)
	case due:
		log.Warn("the collector accepted spans with a warning", "collector", collector, "warning", p.message)
	}
}
