package server

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/node"
)

// Package config refuses a configuration that leaves a node open. But a reload applies the tokens at
// once, whereas addresses, TLS and the secret wait for a restart. So a valid file can still open a running node.

var errTokensNeedSecret = errors.New("tokens cannot be added while the cluster runs without a secret, because any process could join it and reset quotas: " +
	"set cluster.secret and restart the nodes; see docs/reference/security.md#the-clusters-secret")

// checkStaysClosed returns an error if the running node would be open with the tokens and authorities of next.
func (s *Server) checkStaysClosed(next *config.Config) error {
	if !next.HTTP.ChecksNeedToken() && !next.HTTP.Open {
		if open := openListeners(s.addresses(), s.cfg, next); len(open) > 0 {
			return fmt.Errorf("the node would need no token on %s, which is not on loopback until a restart: "+
				"keep the tokens or the client authority until then, or set http.open: true on a trusted network", strings.Join(open, " and "))
		}
	}
	if s.needsSeal(&next.HTTP) && !(*node.Node)(s.node).Sealed() {
		isInCluster := len(s.cfg.Cluster.Join) > 0 || len(s.node.Members()) > 1
		if isInCluster {
			return errTokensNeedSecret
		}
	}
	return nil
}

// needsSeal reports whether another node could get around the tokens of h by joining this one.
func (s *Server) needsSeal(h *config.HTTP) bool {
	running := &s.cfg.Cluster
	return h.HasTokens() && running.Secret == "" && !running.Insecure && !s.options.Alone
}

// sealIfNeeded keeps other nodes out once a reload has added the first token.
func (s *Server) sealIfNeeded(next *config.HTTP) {
	if n := (*node.Node)(s.node); s.needsSeal(next) && !n.Sealed() {
		n.Seal()
		s.logSealed()
	}
}

func (s *Server) logSealed() {
	s.log.Info("no other node can join, because tokens are set but cluster.secret is not")
}

// addresses returns the addresses that the server has bound, by their settings.
func (s *Server) addresses() map[string]net.Addr {
	bound := make(map[string]net.Addr)
	if s.http != nil {
		bound["http.listen"] = s.http.Addr()
	}
	if s.admin != s.http {
		bound["http.admin_listen"] = s.admin.Addr()
	}
	for _, v := range s.services {
		bound[string(v.name)+".listen"] = v.socket.Addr()
	}
	return bound
}

// openListeners names the listeners that other machines can reach without a client certificate.
func openListeners(bound map[string]net.Addr, started, applied *config.Config) (settings []string) {
	cfg := applied
	tlsAwaitsRestart := (applied.HTTP.TLS.Cert == "") != (started.HTTP.TLS.Cert == "")
	if tlsAwaitsRestart {
		cfg = started
	}
	for setting, addr := range bound {
		needsCertificate := cfg.HTTP.TLS.ClientCA != "" || (setting == "grpc.listen" && cfg.GRPC.ClientCA != "")
		if !isLoopback(addr) && !needsCertificate {
			settings = append(settings, setting)
		}
	}
	slices.Sort(settings)
	return settings
}
