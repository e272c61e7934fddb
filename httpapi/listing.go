package httpapi

import (
	"encoding/json"
	"io"
	"net/http"

	"github.com/murmurate/murmurate/internal/budget"
)

// SetBudget makes the API count its lists and backups towards b. Call it before the API serves requests.
func (a *API) SetBudget(b *budget.Budget) { a.budget = b }

// listing returns a handler for a route whose response grows with the configuration or the overrides.
// kind is as in [budget.Download.Send].
func listing(kind string, serve handler) handler {
	return func(a *API, w http.ResponseWriter, r *http.Request) {
		download := a.budget.Download(w, r)
		defer download.Release()
		err := download.Send(kind, download, func(body io.Writer) { serve(a, redirectedBody{w, body}, r) })
		if err != nil {
			panic(http.ErrAbortHandler) // or a part of the list would end like the whole
		}
	}
}

// redirectedBody is a ResponseWriter whose body goes elsewhere.
type redirectedBody struct {
	http.ResponseWriter
	body io.Writer
}

func (w redirectedBody) Write(p []byte) (int, error) { return w.body.Write(p) }

// writeJSONList is writeJSON for an object whose only field is a list of n elements. It has only one in memory at a time.
func writeJSONList[T any](w http.ResponseWriter, field string, n int, element func(i int) T) {
	setJSONHeaders(w)
	text := []byte(`{"` + field + `":[`)
	for i := range n {
		if i > 0 {
			text = append(text, ',')
		}
		encoded, _ := json.Marshal(element(i)) // the types of responses cannot fail
		text = append(text, encoded...)
		_, _ = w.Write(text) // fails only if the client has gone
		text = text[:0]
	}
	_, _ = w.Write(append(text, "]}\n"...))
}
