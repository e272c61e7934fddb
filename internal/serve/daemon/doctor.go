package daemon

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/web/clientaddr"
)

// showDoctor has the node's examinations include the server. cfg is the configuration that was applied last.
func (s *Server) showDoctor(cfg *config.Config) {
	(*node.Node)(s.node).SetServerFindings(func() []doctor.Finding {
		var found []doctor.Finding
		conditions, _ := s.ownConditions()
		for _, c := range conditions {
			if !c.OK {
				found = append(found, doctor.Condition(c.Name, c.Detail))
			}
		}
		open := openListeners(s.addresses(), s.cfg, cfg)
		access := doctor.Access{Open: open, CheckTokens: cfg.HTTP.CheckTokens, AdminTokens: cfg.HTTP.AuthTokens}
		trusted := (*clientaddr.Finder)(s.client).Trusted()
		return slices.Concat(found, access.Findings(), doctor.Proxies(trusted), s.configFindings(cfg))
	})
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

// configFindings returns what the server has otherwise only logged about cfg.
func (s *Server) configFindings(cfg *config.Config) (found []doctor.Finding) {
	if names := s.cfg.NeedRestart(cfg); len(names) > 0 {
		found = append(found, doctor.Finding{
			Level: doctor.Warning, Check: "restart",
			Problem: "changed settings are not in effect yet: " + strings.Join(names, ", "),
			Fix:     "restart these nodes, one at a time",
		})
	}
	for _, w := range cfg.CertificateWarnings(time.Now()) {
		found = append(found, doctor.Finding{
			Level: doctor.Warning, Check: "certificates", Setting: w.Path,
			Problem: w.Detail,
			Fix:     "write a valid certificate to that file, which the node reloads",
		})
	}
	// A warning can quote a value from a policy, such as an API key, so only the count is given.
	if count := len(cfg.Warnings()); count > 0 {
		found = append(found, doctor.Finding{
			Level: doctor.Note, Check: "config",
			Problem: fmt.Sprintf("the configuration has warnings (%d)", count),
			Fix:     "read them in the node's log, or run `murmurate config validate` there",
		})
	}
	return found
}
