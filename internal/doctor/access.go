package doctor

import (
	"fmt"
	"slices"
)

// Access says who can use a node's listeners.
type Access struct {
	// Open names the settings of the listeners that other machines can reach without a client certificate.
	Open                     []string
	CheckTokens, AdminTokens []string
}

// Findings returns what is unsafe about the listeners and their tokens.
func (a Access) Findings() (found []Finding) {
	warn := func(setting, problem, fix string) {
		found = append(found, Finding{Level: Warning, Check: "tokens", Setting: setting, Problem: problem, Fix: fix})
	}
	if len(a.CheckTokens) == 0 {
		for _, setting := range a.Open {
			warn(setting, setting+" is not on loopback and checks need no token, so anyone who reaches it can spend any key's limit",
				"give your applications a token from "+generate+", and then add it to http.check_tokens")
		}
	}

	const replace = "replace it with the output of " + generate + "; see docs/reference/access.md#replacing-a-token"
	for i, token := range a.CheckTokens {
		setting := fmt.Sprintf("http.check_tokens[%d]", i)
		if slices.Contains(a.AdminTokens, token) {
			warn(setting, setting+" is also an admin token, so applications can reset counters and set overrides",
				"give http.auth_tokens a token of its own, from "+generate)
		} else if guessable(token) {
			warn(setting, setting+" is easy to guess", replace)
		}
	}
	for i, token := range a.AdminTokens {
		if guessable(token) {
			setting := fmt.Sprintf("http.auth_tokens[%d]", i)
			warn(setting, setting+" is easy to guess", replace)
		}
	}
	return found
}
