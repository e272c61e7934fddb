package policy

import (
	"errors"
	"slices"
	"strings"
)

// keyBuilder is a compiled Policy.Key. Each entry gives one part of a request's key.
type keyBuilder []keyEntry

// keyEntry lists alternative sources. The first that has a value is used.
type keyEntry []source

// parseKey parses Policy.Key, whose entries look like "header:X-Api-Key | ip". captured
// holds the names that the policy's path patterns capture.
func parseKey(written []string, captured []string, report reportFunc) keyBuilder {
	var made keyBuilder
	for i, text := range written {
		field := indexed("key", i)
		var entry keyEntry
		for alternative := range strings.SplitSeq(text, "|") {
			s, err := parseSource(strings.TrimSpace(alternative), captured)
			switch {
			case err != nil:
				report(field, "%v", err)
			case slices.Contains(entry, s):
				report(field, "%s is listed twice", clip(s.String()))
			case len(entry) > 0 && entry[len(entry)-1].kind == KeyGlobal:
				report(field, "sources after global are never used: put global last")
			case len(entry) > 0 && entry[len(entry)-1].kind == KeyIP:
				report(field, "sources after ip are never used, because every request has a value for it: put ip last")
			}
			entry = append(entry, s)
		}
		if len(written) > 1 && len(entry) == 1 && entry[0].kind == KeyGlobal {
			report(field, "global has no effect when the key has other parts: remove it")
		}
		made = append(made, entry)
	}
	return made
}

// isGlobal reports whether all requests have the same key.
func (k keyBuilder) isGlobal() bool { return len(k) == 1 && k[0][0].kind == KeyGlobal }

// isJoined reports whether key is in joined form, rather than a bare value.
func (k keyBuilder) isJoined(key string) bool {
	return isJoinedKey(key) || (len(k) > 0 && slices.ContainsFunc(k[0], func(s source) bool {
		return s.kind == firstKind(key) && strings.HasPrefix(key, JoinKey(KeyPart{Kind: s.kind, Name: s.name}))
	}))
}

// build returns the key of v, and an earlier release's spelling of it if that differs.
//
// If a request has none of an entry's sources, that part has no value, and v.missing names the
// entry. A preflight that lacks an entry's first source has a key of its own. A bad token is
// an error unless a later source has a value, or lenient is set: the client's address then
// takes its place.
func (k keyBuilder) build(v *view, lenient bool) (key, former string, err error) {
	var room [4]KeyPart
	parts := room[:0]
	var formerParts []KeyPart // nil while they are the same
	for i, entry := range k {
		s, value, err := entry.firstValue(v)
		part := KeyPart{Kind: s.kind, Name: s.name, Value: value}
		formerValue := ""
		fellBack := value == "" || s != &entry[0]
		v.fellBack = v.fellBack || fellBack
		switch {
		case fellBack && entry[0].kind != KeyGlobal && v.choice == chooseNone && v.isPreflight():
			v.ambiguous = true // ambiguous, so that a block of its address still holds
			v.missing = 0
			return preflightKey(v), "", nil
		case value != "":
			formerValue = v.formerValue(s, value)
		case err != nil && (lenient || errors.Is(err, ErrCannotVerify)):
			part = KeyPart{Kind: KeyIP, Value: v.clientKey()}
			formerValue = part.Value
		case err != nil:
			return "", "", &InputError{Field: "token", Detail: err.Error(), Token: true}
		}
		if v.missing == 0 && ((part.Value == "" && s.kind != KeyGlobal) || (s.kind == KeyIP && !v.address().IsValid())) {
			v.missing = int32(i + 1)
		}
		if formerParts == nil && formerValue != part.Value {
			formerParts = append(make([]KeyPart, 0, len(k)), parts...)
		}
		parts = append(parts, part)
		if formerParts != nil {
			formerParts = append(formerParts, KeyPart{Kind: part.Kind, Name: part.Name, Value: formerValue})
		}
	}
	if formerParts != nil {
		former = JoinKey(formerParts...)
	}
	return JoinKey(parts...), former, nil
}

// preflightKey is the key of the preflights from one address. No other request has it,
// because methods in keys are in upper case.
func preflightKey(v *view) string {
	return JoinKey(KeyPart{Kind: KeyMethod, Value: "preflight"}, KeyPart{Kind: KeyIP, Value: v.clientKey()})
}

// lacksPart reports whether a joined key has a part without a value.
func lacksPart(key string) bool {
	for part := range strings.SplitSeq(key, "&") {
		if !strings.Contains(part, "=") && part != string(KeyGlobal) {
			return isJoinedKey(key)
		}
	}
	return false
}

// firstValue returns the first source that has a value in v, and that value. If none has,
// it returns the last source, and the error of an unusable token if there is one.
func (e keyEntry) firstValue(v *view) (taken *source, value string, err error) {
	for i := range e {
		taken = &e[i]
		value, failed := v.singleValue(taken)
		if value != "" || taken.kind == KeyGlobal {
			return taken, value, nil
		}
		if err == nil {
			err = failed
		}
	}
	return taken, "", err
}
