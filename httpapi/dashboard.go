package httpapi

import (
	"net/http"
	"strings"
)

const (
	dashboardPath     = "/ui/"
	dashboardDataPath = "/ui/api/"
)

// dashboardRoutes returns the routes below /ui, if there is a dashboard.
func (a *API) dashboardRoutes() []route {
	if a.dashboard == nil {
		return nil
	}
	serve := a.dashboard.ServeHTTP
	return []route{
		{http.MethodGet, strings.TrimSuffix(dashboardPath, "/"), "", false, toDashboard, nil},
		{http.MethodGet, dashboardPath + "{file...}", "the dashboard, for a browser", false, serve, nil},
		{http.MethodPost, dashboardDataPath + "{action...}", "", true, serve, nil},
	}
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
