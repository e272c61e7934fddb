package server

import (
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/policy"
)

// TokenTable returns the table of http.tokens and its short forms.
func TokenTable(h *config.HTTP) *access.Table {
	entries := []access.Entry{
		{Role: access.RoleAdmin, Tokens: h.AuthTokens},
		{Role: access.RoleCheck, Tokens: h.CheckTokens},
	}
	for i := range h.Tokens {
		t := &h.Tokens[i]
		entry := access.Entry{Name: t.Name, Role: access.ParseRole(t.Role), Tokens: t.Values()}
		if t.Policies != nil {
			var err error
			entry.Scope, err = policy.NewScope(t.Policies...)
			if err != nil {
				continue // config.Load has refused it; without its scope, the token would permit too much
			}
		}
		entries = append(entries, entry)
	}

	requirement := access.ForNothing
	if h.ChecksNeedToken() {
		requirement = access.ForEverything
	} else if h.HasTokens() {
		requirement = access.ForAdministration
	}
	return access.NewTable(requirement, entries...)
}
