package auditlog

import (
	"context"
	"log/slog"
	"time"
)

// Write is log.Log, but ignores the logger's minimum level. Operators raise that level to
// quiet a node, and still need to find out later who has reset a quota.
func Write(ctx context.Context, log *slog.Logger, level slog.Level, message string, attrs ...any) {
	record := slog.NewRecord(time.Now(), level, message, 0)
	record.Add(attrs...)
	_ = log.Handler().Handle(ctx, record) // a Logger drops this error too
}
