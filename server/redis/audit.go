package redis

import (
	"log/slog"

	"github.com/murmurate/murmurate/httpapi/request"
	"github.com/murmurate/murmurate/internal/auditlog"
)

// audit logs a command that administers, and who sent it. Commands that name their keys, such as DEL,
// are what libraries send all day, so they are not logged.
func (c *conn) audit(level slog.Level, message string, attrs ...any) {
	remote := c.socket.RemoteAddr().String()
	attrs = append(attrs, "caller", c.caller.Name)
	if client, known := request.ParseAddress(remote); known {
		attrs = append(attrs, "client", client.String())
	}
	auditlog.Write(c.server.ctx, c.server.options.Logger, level, message, append(attrs, "remote", remote)...)
}
