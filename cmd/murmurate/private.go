package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/server"
)

const privateFlag = "private"

// deploymentSettings tie a node to a deployment. A private node clears them, so that a test
// can load the production file without joining that cluster or calling its webhook.
var deploymentSettings = []string{
	"node.data_dir",
	"http.admin_listen", "http.auth_tokens", "http.check_tokens",
	"http.tls.cert", "http.tls.key", "http.tls.client_ca",
	"cluster.advertise", "cluster.join",
	"cluster.secret", "cluster.secondary_secret", "cluster.identity_key",
	"cluster.tls.cert", "cluster.tls.key", "cluster.tls.ca",
	"redis.listen",
	"grpc.listen", "grpc.client_ca", "grpc.domains_dir",
	"grpc.xds.address", "grpc.xds.tls.cert", "grpc.xds.tls.key", "grpc.xds.tls.ca",
	"tracing.endpoint",
	"webhook.url", "webhook.secret", "webhook.secondary_secret",
}

// servePrivately runs a node for the parent process alone, until stdin ends. The operating
// system closes the parent's end of that pipe however the parent exits, on every platform.
func (fg *foreground) servePrivately(ctx context.Context, source config.Source, stdin io.Reader) error {
	settings := privateSettings()
	if source.File != "" {
		// The file may have durable limits, which need a data directory.
		dir, err := os.MkdirTemp("", "murmurate-private-")
		if err != nil {
			return fmt.Errorf("cannot create a temporary data directory: %w", err)
		}
		defer func() { _ = os.RemoveAll(dir) }() // nobody is left to read an error
		settings["node.data_dir"] = dir
	}

	// Logging to a parent that has died must not end the process before it has cleaned up.
	signal.Ignore(syscall.SIGPIPE)

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, stdin) // an error also means that the parent has gone
		stop()
	}()

	fg.private = true
	ctx = server.WithoutWebhooks(ctx) // settings cannot clear those of the policies
	return fg.serve(ctx, server.Options{
		File:      source.File,
		Env:       slices.DeleteFunc(append([]string{}, fg.env...), isDeploymentVariable),
		Settings:  settings,
		ExpandEnv: source.ExpandEnv,
		Alone:     true,
	})
}

// privateSettings returns the settings that take precedence over a private node's file.
func privateSettings() map[string]any {
	const freePort = "127.0.0.1:0"
	settings := map[string]any{
		"http.listen":         freePort,
		"http.shutdown_delay": "0s",
		"cluster.gossip":      freePort, // not opened, but the file's address could require a secret
		"cluster.peer":        freePort,
		"cluster.role":        "owner",
	}
	for _, path := range deploymentSettings {
		settings[path] = ""
	}
	return settings
}

// isDeploymentVariable reports whether an entry of the environment is meant for other nodes.
func isDeploymentVariable(entry string) bool {
	if strings.HasPrefix(entry, "MURMURATE_HTTP_JWT_") {
		// Policies that read claims need the key, and a secret is rarely in the file.
		return false
	}
	return strings.HasPrefix(entry, "MURMURATE_") || strings.HasPrefix(entry, "OTEL_")
}

// urlLine is all that a private node prints.
type urlLine struct {
	URL string `json:"url"`
}

func (l urlLine) text(w *strings.Builder) { fmt.Fprintln(w, l.URL) }
