package server

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/observe/dashboard"
)

// dashboardHandler serves /ui/. Package httpapi has checked the token.
func (s *Server) dashboardHandler() http.Handler {
	files := dashboard.Files()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, isData := strings.CutPrefix(r.URL.Path, "/ui/api/")
		if !isData {
			files.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		switch controls := s.demoControls.Load(); {
		case name == "activity":
			s.serveActivity(w, r)
		case name == "inline" && r.Method == http.MethodPost: // a POST is administration
			s.serveInlineActivity(w, r)
		case controls != nil && strings.HasPrefix(name+"/", "demo/"):
			(*controls).ServeHTTP(w, r)
		default:
			dashboard.WriteError(w, http.StatusNotFound, "there is no such path")
		}
	})
}

// queryOf returns the window that r asks for, and its reader. If the query is invalid, it has answered.
func queryOf(w http.ResponseWriter, r *http.Request) (_ dashboard.Window, _ dashboard.Viewer, ok bool) {
	query := r.URL.Query()
	window, isWindow := dashboard.Windows[cmp.Or(query.Get("window"), "5m")]
	viewer := dashboard.Viewer{
		Scope:       access.ScopeOf(r.Context()),
		InlineNames: r.Method == http.MethodPost, // a POST is administration
	}
	names := dashboard.Selection(query["policy"])
	if names != nil {
		viewer.Selection = &names
	}
	switch {
	case !isWindow:
		dashboard.WriteError(w, http.StatusBadRequest, "window must be 5m, 15m or 1h")
	case len(names) > dashboard.MaxSelected:
		dashboard.WriteError(w, http.StatusBadRequest, fmt.Sprintf("policy must be given at most %d times", dashboard.MaxSelected))
	default:
		ok = true
	}
	return window, viewer, ok
}

func (s *Server) serveInlineActivity(w http.ResponseWriter, r *http.Request) {
	window, viewer, ok := queryOf(w, r)
	if !ok {
		return
	}
	response := struct {
		Policies []dashboard.Policy `json:"policies"`
	}{s.activity.InlineReportFor(r.Context(), window, viewer)}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(response) // the browser has gone
}

func (s *Server) serveActivity(w http.ResponseWriter, r *http.Request) {
	window, viewer, ok := queryOf(w, r)
	if !ok {
		return
	}
	report := s.activity.ReportFor(r.Context(), window, viewer)
	report.Demo = s.demoControls.Load() != nil && viewer.Scope == nil
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(report) // the browser has gone
}
