package response

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

// RefuseInput answers a request whose check failed with a policy.ErrInput. Either the client or
// the application may be at fault.
func (f *Responder) RefuseInput(w http.ResponseWriter, r *http.Request, err error) {
	switch input, ok := errors.AsType[*policy.InputError](err); {
	case ok && input.Token:
		if !f.answerPreflight(w, r) {
			WriteInvalidToken(toCaller(w, r), r, input)
		}
	case ok && (input.MissingKey || input.Unreadable || input.Field == "amounts"): // see policy.Applied.Unpaid
		f.Refuse(w, r, NewProblem(http.StatusBadRequest, input.Detail))
	case ok && strings.HasPrefix(input.Field, "attributes."):
		f.logInvalid(r.Context(), input)
		f.Refuse(w, r, NewProblem(http.StatusBadRequest, invalidAttributeMessage(f.Policies(), input)))
	case ok && input == wire.ErrTooLarge:
		f.Refuse(w, r, NewProblem(http.StatusRequestEntityTooLarge, "the parts of the request that rate limits depend on are too large"))
	default:
		f.ReportMisuse(w, r, misuseOf(err))
	}
}

// invalidAttributeMessage returns what a client is told about an invalid attribute. The error's own
// text may quote a value that only the application knows, so it is used only for the name of a
// price set that the client has sent itself.
func invalidAttributeMessage(set *policy.Set, input *policy.InputError) string {
	inRequest := input.Field == "attributes.body" || strings.HasPrefix(input.Field, "attributes.query.")
	switch {
	case !inRequest || set == nil || !clientNamesPrices(set):
		return input.Field + " is missing or not valid for the rate limit policy"
	case strings.HasPrefix(input.Detail, "is "):
		return "a value " + input.Detail
	}
	return input.Detail
}

// clientNamesPrices reports whether some prices are selected by the body or the query, and none of
// those fall back to another kind of source. An error names the first source of Prices.By, but
// quotes the one that had a value.
func clientNamesPrices(set *policy.Set) bool {
	mayBePrivate := func(source string) bool {
		source = policy.BareSource(source)
		return !strings.HasPrefix(source, "body:") && !strings.HasPrefix(source, "query:")
	}
	found := false
	policies := set.Policies()
	for i := range policies {
		sources := strings.Split(strings.ReplaceAll(policies[i].Prices.By, " ", ""), "|")
		if mayBePrivate(sources[0]) {
			continue
		}
		if slices.ContainsFunc(sources, mayBePrivate) {
			return false
		}
		found = true
	}
	return found
}

// misuseOf returns the message for a check that the node rejected because the middleware is
// misconfigured. The message contains nothing from the request.
func misuseOf(err error) string {
	if input, ok := errors.AsType[*policy.InputError](err); ok {
		return input.Error()
	}
	return "the node refuses the checks of this middleware as invalid"
}

// WriteInvalidToken answers a request whose token is invalid (RFC 6750, section 3.1).
func WriteInvalidToken(w http.ResponseWriter, r *http.Request, err *policy.InputError) {
	w.Header().Set("WWW-Authenticate", `Bearer error="invalid_token"`)
	WriteRefusalProblem(w, r, NewProblem(http.StatusUnauthorized, err.Error()))
}

// logInvalid tells the developer why an attribute was refused, which the response does not say.
func (f *Responder) logInvalid(ctx context.Context, input *policy.InputError) {
	skipped, due := f.invalidLogged.Due(struct{}{}, time.Now())
	if !due {
		return
	}
	reason := input.Detail
	if mayQuoteKey(f.Policies(), strings.TrimPrefix(input.Field, "attributes.")) {
		reason = "not logged, because the value may be a key; try the request with murmurate explain"
	}
	f.Log.WarnContext(ctx, "a request got 400 because of an invalid attribute", "field", input.Field, "reason", reason, "more_since_last_line", skipped)
}

// mayQuoteKey reports whether an error about the named attribute may quote a part of a key.
func mayQuoteKey(set *policy.Set, name string) bool {
	kind, _, _ := strings.Cut(name, ".")
	if set == nil || len(set.Policies()) == 0 || slices.Contains([]string{"ip", "host", "path", "headers", "cookies", "query"}, kind) {
		return true // the middleware's own key can come from these
	}
	mentions := func(entry string) bool { return strings.Contains(entry, name) }
	return slices.ContainsFunc(set.Policies(), func(p policy.Policy) bool {
		// An error names the first source of Prices.By, but quotes the one that had a value.
		return slices.ContainsFunc(p.Key, mentions) || (mentions(p.Prices.By) && strings.Contains(p.Prices.By, "|"))
	})
}
