package server

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/config"
)

// newLogger returns a logger that writes to w in the configured format.
func newLogger(w io.Writer, c config.Log, level slog.Leveler) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if c.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

func logLevel(c config.Log) slog.Level {
	var level slog.Level
	if err := level.UnmarshalText([]byte(c.Level)); err != nil {
		return slog.LevelInfo // config has checked it
	}
	return level
}

// logFault logs an error or warning about the configuration, with its location.
func logFault(log *slog.Logger, level slog.Level, message string, f config.Fault) {
	var attrs []slog.Attr
	if f.File != "" {
		attrs = append(attrs, slog.String("file", f.File))
	}
	if f.Line > 0 {
		attrs = append(attrs, slog.Int("line", f.Line))
	}
	if f.Var != "" {
		attrs = append(attrs, slog.String("variable", f.Var))
	}
	if f.Path != "" {
		attrs = append(attrs, slog.String("setting", f.Path))
	}
	log.LogAttrs(context.Background(), level, message, append(attrs, slog.String("detail", f.Detail))...)
}

// maxLoggedFaults is as many errors or warnings as config.Faults prints.
const maxLoggedFaults = 50

// logFaults logs the first errors or warnings of a list, and counts the rest.
func logFaults(log *slog.Logger, level slog.Level, message string, all []config.Fault) {
	for _, f := range all[:min(len(all), maxLoggedFaults)] {
		logFault(log, level, message, f)
	}
	if omitted := len(all) - maxLoggedFaults; omitted > 0 {
		log.Log(context.Background(), level, "further configuration messages omitted", "omitted", omitted)
	}
}

// logCertificates warns about certificates that are not valid at now.
func logCertificates(log *slog.Logger, cfg *config.Config, now time.Time) {
	for _, w := range cfg.CertificateWarnings(now) {
		logFault(log, slog.LevelWarn, "certificate is expired or not yet valid", w)
	}
}
