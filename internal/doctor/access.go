package doctor

import (
	"fmt"
	"slices"
)

// Access has the tokens of a node.
type Access struct {
	CheckTokens, AdminTokens []string
	// Named has the tokens of each entry of http.tokens.
	Named [][]string
}

// Findings returns what is unsafe about the tokens.
func (a Access) Findings() (found []Finding) {
	warn := func(setting, problem, fix string) {
		found = append(found, Finding{Level: Warning, Check: "tokens", Setting: setting, Problem: problem, Fix: fix})
	}
	const replace = "replace it with the output of " + generate + "; see docs/reference/security.md#replacing-a-token"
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
	for i, tokens := range a.Named {
		if slices.ContainsFunc(tokens, guessable) {
			setting := fmt.Sprintf("http.tokens[%d]", i)
			warn(setting, setting+" is easy to guess", replace)
		}
	}
	return found
}
