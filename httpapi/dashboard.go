package httpapi

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/access"
)

const (
	dashboardPath     = "/ui/"
	dashboardDataPath = "/ui/api/"
)

// csvEndMark follows a complete CSV file, and the dashboard removes it before saving. An aborted
// response is not enough of a signal: behind a proxy that speaks HTTP/1.0, it ends like any other.
const csvEndMark = "\x00end of usage\x00"

// dashboardRoutes returns the routes below /ui, if there is a dashboard.
func (a *API) dashboardRoutes() []Route {
	if a.dashboard == nil {
		return nil
	}
	serve := delegate(a.dashboard)
	return []Route{
		{http.MethodGet, strings.TrimSuffix(dashboardPath, "/"), "", access.Probe, plain(toDashboard)},
		{http.MethodGet, dashboardPath + "{file...}", "the dashboard, for a browser", access.Probe, serve},
		{http.MethodGet, dashboardDataPath + "{data...}", "", access.View, serve},
		{http.MethodGet, dashboardDataPath + "caller", "", access.View, (*API).describeCaller},
		{http.MethodPost, dashboardDataPath + "activity", "", access.Read, serve},
		{http.MethodPost, dashboardDataPath + "inline", "", access.Read, serve},
		{http.MethodPost, dashboardDataPath + "{action...}", "", access.Operate, serve},
		{http.MethodPost, dashboardDataPath + "usage", "", access.Read, (*API).dashboardUsage},
	}
}

// describeCaller serves GET /ui/api/caller, from which the dashboard learns what to offer.
func (a *API) describeCaller(w http.ResponseWriter, r *http.Request) {
	response := struct {
		Name           string   `json:"name"`
		Role           string   `json:"role"`
		Policies       []string `json:"policies,omitempty"`
		May            []string `json:"may"`
		AdminElsewhere bool     `json:"admin_elsewhere,omitempty"`
	}{Name: a.caller.Name, Role: a.caller.Role.String(), Policies: a.caller.Scope.Patterns(), AdminElsewhere: a.public}
	for action := access.View; action <= access.Operate; action++ {
		if a.refusal(r, action) == nil {
			response.May = append(response.May, action.String())
		}
	}
	writeJSON(w, response)
}

// dashboardUsage serves POST /ui/api/usage, which is GET /v1/usage with its parameters in the
// body. The dashboard keeps keys out of URLs, because proxies log those.
func (a *API) dashboardUsage(w http.ResponseWriter, r *http.Request) {
	query, ok := readParameters(w, r)
	if !ok {
		return
	}
	list := r.Clone(r.Context())
	list.URL.RawQuery = query.Encode()
	a.listUsage(w, list) // does not return if a file fails midway
	if strings.HasPrefix(w.Header().Get("Content-Type"), "text/csv") {
		_, _ = io.WriteString(w, csvEndMark) // without it, the dashboard reports the failure
	}
}

// readParameters reads a JSON object of strings. On an error it writes the response and returns false.
func readParameters(w http.ResponseWriter, r *http.Request) (url.Values, bool) {
	buf := getBuffers()
	defer buf.release()
	return decodeBody(buf, w, r, func(body []byte) (url.Values, error) {
		var fields map[string]string
		if err := json.Unmarshal(body, &fields); err != nil {
			return nil, response.Invalid("body", `must be an object of strings, such as {"policy":"plan"}`)
		}
		query := make(url.Values)
		for name, value := range fields {
			query.Set(name, value)
		}
		return query, nil
	})
}

// toDashboard redirects /ui to /ui/. The location is relative, so that it is right below any prefix.
func toDashboard(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Location", "ui/")
	w.WriteHeader(http.StatusFound)
}

// isDashboardFile reports whether a decoded path is one of the dashboard's files. An unclean path
// never is, because a handler that cleans it could arrive at the data.
func isDashboardFile(path string) bool {
	dir := path + "/"
	return strings.HasPrefix(dir, dashboardPath) && !strings.HasPrefix(dir, dashboardDataPath) && isClean(path)
}
