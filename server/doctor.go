package server

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/node"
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
		access := doctor.Access{CheckTokens: cfg.HTTP.CheckTokens, AdminTokens: cfg.HTTP.AuthTokens}
		for _, t := range cfg.HTTP.Tokens {
			access.Named = append(access.Named, t.Values())
		}
		trusted := s.client.Trusted()
		return slices.Concat(found, access.Findings(), doctor.Proxies(trusted), s.configFindings(cfg))
	})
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
