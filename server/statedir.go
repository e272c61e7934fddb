package server

import (
	"net"
	"path/filepath"
	"strings"

	"github.com/murmurate/murmurate/config"
)

// stateDir returns the node's folder in the directory that a user's nodes share, or "" if there is none.
//
// A node is known by its name, or else by where its clients call it. The default name would not do,
// because it has the host's, which a container or a laptop changes.
func stateDir(shared string, cfg *config.Config) string {
	if shared == "" {
		return ""
	}
	if cfg.Node.Name != "" {
		return filepath.Join(shared, "name-"+cfg.Node.Name)
	}

	host, port, _ := net.SplitHostPort(cfg.HTTP.Listen) // it has been validated
	folder := "port-" + port
	// Two nodes can have one port only on different addresses. A node that is opened to the network stays the same.
	ip := net.ParseIP(host)
	if ip != nil && !ip.IsUnspecified() && !ip.Equal(net.IPv4(127, 0, 0, 1)) {
		folder += "-" + strings.ReplaceAll(ip.String(), ":", "_") // Windows allows no colon
	}
	return filepath.Join(shared, folder)
}
