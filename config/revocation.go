package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/internal/resources"
)

// pinnedAccess holds which calls needed a token before a failed reload changed the tokens.
type pinnedAccess struct{ checksNeedToken, hasTokens bool }

// WithTokens returns a copy of current with the tokens that the files have now. Call it after a reload has
// failed, so that an error in a policy does not keep a revoked token valid.
//
// An entry that has an error of its own keeps its role and scope, and so does every entry if the file may
// be incomplete. A token whose token_file is missing or empty is revoked. Whether calls need a token
// never changes, even if no token is left.
func (w *Watch) WithTokens(current *Config) *Config {
	next := *current
	h := &next.HTTP
	h.pinned = &pinnedAccess{current.HTTP.ChecksNeedToken(), current.HTTP.HasTokens()}
	read, _ := loadConsistently(func(f *files) {
		f.pipes = w.pipes
		f.room = resources.ReloadRoom()
		now, complete := w.readTokens(f, current)
		h.AuthTokens = now.shortForm(authTokensPath, now.HTTP.AuthTokens, current.HTTP.AuthTokens)
		h.CheckTokens = now.shortForm(checkTokensPath, now.HTTP.CheckTokens, current.HTTP.CheckTokens)
		h.Tokens = now.namedTokens(current.HTTP.Tokens, complete)
	})
	// The failed load may have ended before it came to these files, which can revoke further tokens.
	for path, content := range read.contents {
		if _, isWatched := w.loaded.contents[path]; !isWatched {
			w.loaded.contents[path] = content
		}
	}
	return &next
}

// SameTokens reports whether h and other have the same tokens, with the same names, roles and scopes.
func (h *HTTP) SameTokens(other *HTTP) bool {
	same := func(a, b Token) bool {
		return a.Name == b.Name && a.Role == b.Role && slices.Equal(a.Policies, b.Policies) && slices.Equal(a.Values(), b.Values())
	}
	return slices.Equal(h.AuthTokens, other.AuthTokens) && slices.Equal(h.CheckTokens, other.CheckTokens) &&
		slices.EqualFunc(h.Tokens, other.Tokens, same)
}

// readTokens reads the settings, and validates only the tokens. complete is false if the file may have been
// cut short: an entry that has lost its last line would then be valid, but have no scope.
func (w *Watch) readTokens(f *files, current *Config) (v *validator, complete bool) {
	data, _ := w.readFile(f) // like an empty file, a missing one says nothing about tokens
	decode := func(text []byte) *document {
		d := parseDocument(f.room, w.source.File, text)
		d.decodeFile(newExpander(w.source))
		return d
	}
	d := decode(data)
	parsed := !d.broken
	if !parsed {
		d = decode(httpSection.Find(data))
	}
	if d.hasStopped { // the tokens that it has not reached would seem to be revoked
		d = decode(nil)
	}
	env, _ := readEnv(d.env.vars, f) // origins marks the values that have an error
	flags, _ := readFlags(d.takeIssuers(w.source.Flags))
	set := slices.Concat(env, flags)
	c, _ := merge(d.config, set) // fails only by a bug in the schema

	v = &validator{Config: c, origin: origins(d, set), files: f}
	v.tokenTable()
	hasPolicies := len(c.Policies) > 0 || c.PoliciesDir != "" || current.BuiltIn()
	return v, parsed && hasPolicies
}

// httpSection matches the setting http of a YAML file, which may be valid although the rest is not.
var httpSection = regexp.MustCompile(`(?m)^http:.*\n(?:(?:[ \t#].*)?\r?\n)*(?:[ \t].*\z)?`)

// states reports whether a file or a variable gives the setting a value.
func (v *validator) states(path string) bool {
	_, assigned := v.set[path]
	return (assigned || v.doc.written(path)) && !v.unsound(path)
}

// isValid reports whether there is no error at or below path.
func (v *validator) isValid(path string) bool {
	isWithin := func(p problem) bool {
		rest, found := strings.CutPrefix(p.path, path)
		return found && (rest == "" || rest[0] == '.' || rest[0] == '[')
	}
	return !v.unsound(path) && !v.doc.above[path] && !slices.ContainsFunc(v.problems, isWithin)
}

// shortForm returns the tokens to accept for a list that had old, and now has listed.
func (v *validator) shortForm(path string, listed, old []string) []string {
	switch {
	case !v.states(path) || v.doc.above[path]:
		return old
	case v.isValid(path):
		return listed
	}
	return slices.DeleteFunc(slices.Clone(old), func(token string) bool { return !slices.Contains(listed, token) })
}

// namedTokens returns the entries to accept in place of old.
func (v *validator) namedTokens(old []Token, complete bool) (accepted []Token) {
	listed := v.HTTP.Tokens
	listsAll := v.states(tokensPath) // so an entry that is not listed has been removed
	for i := range listed {
		path := indexed(tokensPath, i)
		listsAll = listsAll && v.isValid(path+".name")
		if complete && v.isValid(path) {
			accepted = append(accepted, listed[i])
		}
	}

	for _, t := range old {
		hasName := func(other Token) bool { return other.Name == t.Name }
		i := slices.IndexFunc(listed, hasName)
		if slices.ContainsFunc(accepted, hasName) || (i < 0 && listsAll) {
			continue
		}
		path := indexed(tokensPath, i)
		hasNewValues := i >= 0 && len(listed[i].Values()) > 0 && v.isValid(path+".token") && v.isValid(path+".token_file")
		if hasNewValues {
			t.Token = listed[i].Token
			t.TokenFile = listed[i].TokenFile
			t.inFile = listed[i].inFile
		} else if t.TokenFile != "" {
			// The file has an error, or the entry does not name it any more. It can still revoke tokens.
			inFile := v.tokenFile(tokensPath+"_in_force", t.TokenFile)
			t.inFile = slices.DeleteFunc(slices.Clone(t.inFile), func(token string) bool { return !slices.Contains(inFile, token) })
		}
		accepted = append(accepted, t)
	}
	return accepted
}
