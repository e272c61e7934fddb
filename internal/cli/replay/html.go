package replay

import (
	"crypto/sha256"
	_ "embed" // for the page and its style
	"encoding/base64"
	"html/template"
	"io"
	"sync"
)

var (
	//go:embed report.html
	pageSource string
	//go:embed report.css
	style string
)

// clientList is one table of clients. Changed is the heading for Client.Changed, if that is shown.
type clientList struct {
	Title, Note, Changed string
	Clients              []Client
}

var page = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("report").Funcs(template.FuncMap{
		"number": number, "counted": counted, "percent": percent, "timestamp": timestamp, "share": share, "clip": clip,
		"clients": func(title, note, changed string, clients []Client) clientList {
			return clientList{title, note, changed, clients}
		},
	}).Parse(pageSource))
})

// WriteHTML writes the report as one page that has no script and loads nothing. Its content
// security policy allows only its own style sheet.
func (r *Report) WriteHTML(w io.Writer) error {
	hash := sha256.Sum256([]byte(style))
	data := struct {
		*Report
		Style     template.CSS
		StyleHash string
		Plots     []plot
		Compared  []comparedRow
	}{
		Report: r, Style: template.CSS(style), //nolint:gosec // the embedded file
		StyleHash: base64.StdEncoding.EncodeToString(hash[:]), Plots: r.plots(),
	}
	if r.Against != nil {
		data.Compared = r.compared()
	}
	return page().Execute(w, data)
}
