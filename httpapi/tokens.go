package httpapi

import (
	"net/http"
	"sync"

	"github.com/murmurate/murmurate/internal/access"
)

// tokenHeader carries the token of a gateway.
const tokenHeader = access.Header

// callers holds the API as each caller of a table sees it. It is immutable.
type callers struct {
	table *access.Table
	// views are those of Handler, and publicViews those of Public.
	views, publicViews map[*access.Caller]*API
}

// SetTokens replaces Options.Tokens and Options.CheckTokens. All handlers of
// the API use the new tokens from their next request on.
func (a *API) SetTokens(table *access.Table) {
	next := &callers{table: table, views: make(map[*access.Caller]*API), publicViews: make(map[*access.Caller]*API)}
	for _, c := range table.Callers() {
		next.views[c] = a.viewFor(table, c, false)
		next.publicViews[c] = a.viewFor(table, c, true)
	}
	a.callers.Store(next)
}

func (c *callers) view(caller *access.Caller, public bool) *API {
	if public {
		return c.publicViews[caller]
	}
	return c.views[caller]
}

// viewFor returns the API that serves one caller. a is the API that New has returned.
func (a *API) viewFor(table *access.Table, caller *access.Caller, public bool) *API {
	view := *a
	view.tokens = table
	view.caller = caller
	view.public = public
	if caller.Scope != nil {
		view.confine(caller.Scope)
	}
	// The routes are those of a, so that a call outside the caller's rights is refused, rather than not found.
	view.handler = sync.OnceValue(func() http.Handler { return view.mux(a.Routes()) })
	return &view
}
