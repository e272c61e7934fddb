package custody

import (
	"log/slog"
	"slices"
	"time"
)

// handover adds up the batches of one handover to one member, for the log.
type handover struct {
	began, ended      time.Time
	partitions, bytes int
	freezes           []time.Duration // for how long each batch answered nobody, at most
}

// add counts a batch that is known at now to have come.
func (h *handover) add(b *batch, now time.Time) {
	if len(h.freezes) == 0 {
		h.began = b.frozen
	}
	h.ended = now
	h.partitions += len(b.partitions)
	h.bytes += len(b.encoded)
	h.freezes = append(h.freezes, now.Sub(b.frozen))
}

// report logs the handover, if there was one, and begins the next.
func (h *handover) report(log *slog.Logger, to string) {
	n := len(h.freezes)
	if n == 0 {
		return
	}
	slices.Sort(h.freezes)
	short := func(d time.Duration) string { return d.Round(10 * time.Microsecond).String() }
	log.Info("counters handed over", "member", to, "partitions", h.partitions, "bytes", h.bytes,
		"took", short(h.ended.Sub(h.began)), "freeze_p99", short(h.freezes[n*99/100]), "freeze_max", short(h.freezes[n-1]))
	*h = handover{}
}
