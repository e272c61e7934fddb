package replay

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

const (
	textPoints = 24 // rows of the timeline
	barWidth   = 40
	keyWidth   = 64
)

// WriteText writes the report for a terminal, without the warnings.
func (r *Report) WriteText(w *strings.Builder) {
	fmt.Fprintf(w, "Replayed %s from %s to %s UTC", counted(r.Requests, "request"), timestamp(r.First), timestamp(r.Last))
	if r.Skipped > 0 {
		fmt.Fprintf(w, ", and skipped %s", counted(r.Skipped, "unreadable line"))
	}
	w.WriteString(".\n")
	if r.Against == nil {
		r.writeTotals(w)
		writePolicies(w, "Policies", r.Policies)
	} else {
		r.writeComparison(w)
		writePolicies(w, "Policies of "+r.Config.String(), r.Policies)
		writePolicies(w, "Policies of "+r.Against.Config.String(), r.Against.Policies)
		writeClients(w, "Newly denied", "NEWLY DENIED", r.Against.NewlyDenied.Top)
		writeClients(w, "Newly admitted (the denials are those of "+r.Against.Config.String()+")", "NEWLY ADMITTED", r.Against.NewlyAdmitted.Top)
	}
	writeClients(w, "Clients hit hardest", "", r.Top)
	writeClients(w, "Clients that shadow policies would deny", "", r.TopShadow)
	r.writeTimeline(w)
}

func (r *Report) writeTotals(w *strings.Builder) {
	rows := [][]string{
		{"Admitted", number(r.Admitted), percent(r.Admitted, r.Requests), ""},
		{"Denied", number(r.Denied), percent(r.Denied, r.Requests), ""},
	}
	if r.Unmatched > 0 {
		rows[0][3] = "no policy matched " + number(r.Unmatched) + " of them"
	}
	if r.HasShadow() {
		rows = append(rows, []string{"Shadow denials", number(r.ShadowDenied), percent(r.ShadowDenied, r.Requests), "admitted, but a shadow policy would deny them"})
	}
	rows = append(rows, []string{"Clients denied", number(r.ClientsDenied), percent(r.ClientsDenied, r.Clients), "of " + counted(r.Clients, "client")})
	w.WriteString("\n")
	writeTable(w, "lrrl", rows)
}

func (r *Report) writeComparison(w *strings.Builder) {
	rows := [][]string{{"", r.Against.Config.String(), r.Config.String(), "CHANGE"}}
	for _, row := range r.compared() {
		rows = append(rows, []string{row.Name, number(row.Against), number(row.Config), row.Difference()})
	}
	w.WriteString("\n")
	writeTable(w, "lrrr", rows)
	denied := &r.Against.NewlyDenied
	admitted := &r.Against.NewlyAdmitted
	w.WriteString("\n")
	writeTable(w, "lrl", [][]string{
		{"Newly denied", counted(denied.Requests, "request"), counted(denied.Clients, "client") + " would see a first denial"},
		{"Newly admitted", counted(admitted.Requests, "request"), counted(admitted.Clients, "client") + " would see no more denials"},
	})
}

func writePolicies(w *strings.Builder, title string, policies []Policy) {
	rows := [][]string{{"POLICY", "MATCHED", "ADMITTED", "DENIED", "CLIENTS DENIED", ""}}
	for i := range policies {
		p := &policies[i]
		name := p.Name
		if p.Shadow {
			name += " (shadow)"
		}
		rows = append(rows, []string{name, number(p.Matched), number(p.Admitted), number(p.Denied), number(p.ClientsDenied), p.Notes()})
		for _, l := range p.Limits {
			name := "  " + l.Definition
			if _, own, named := strings.Cut(l.Name, "/"); named {
				name = "  " + own + ": " + l.Definition
			}
			rows = append(rows, []string{name, "", number(l.Admitted), number(l.Denied), "", ""})
		}
	}
	fmt.Fprintf(w, "\n%s\n", title)
	writeTable(w, "lrrrrl", rows)
}

// writeClients has a column for Client.Changed if changed is its heading.
func writeClients(w *strings.Builder, title, changed string, clients []Client) {
	if len(clients) == 0 {
		return
	}
	rows := [][]string{{"CLIENT", "REQUESTS", "DENIED", changed, "POLICY", "FIRST DENIED", "LAST DENIED"}}
	for _, c := range clients {
		row := []string{clip(c.Key.String()), number(c.Requests), number(c.Denied), "", c.Policy, timestamp(c.FirstDenied), timestamp(c.LastDenied)}
		if changed != "" {
			row[3] = number(c.Changed)
		}
		rows = append(rows, row)
	}
	fmt.Fprintf(w, "\n%s\n", title)
	writeTable(w, "lrrrlll", rows)
}

// clip shortens a long key in the middle, since keys often differ only at the end.
func clip(key string) string {
	runes := []rune(key)
	if len(runes) <= keyWidth {
		return key
	}
	return string(runes[:keyWidth-19]) + "..." + string(runes[len(runes)-16:])
}

func (r *Report) writeTimeline(w *strings.Builder) {
	t := r.Timeline.atMost(textPoints)
	var most int64
	for _, p := range t.Points {
		most = max(most, p.Requests())
	}
	width := func(n int64) int { return int((n*barWidth + most - 1) / most) }
	rows := [][]string{{"TIME", "ADMITTED", "DENIED", "", "", ""}}
	for _, p := range t.Points {
		denied := width(p.Denied)
		row := []string{t.label(p.Time), number(p.Admitted), number(p.Denied), "", "", strings.Repeat("#", denied) + strings.Repeat(".", width(p.Requests())-denied)}
		if r.HasShadow() {
			rows[0][3] = "SHADOW"
			row[3] = number(p.ShadowDenied)
		}
		if r.Against != nil {
			rows[0][4] = "DENIED BY --against"
			row[4] = number(p.AgainstDenied)
		}
		rows = append(rows, row)
	}
	fmt.Fprintf(w, "\nRequests per %s (# denied, . admitted)\n", t.Step())
	writeTable(w, "lrrrrl", rows)
}

// writeTable aligns each column to the left (l) or right (r), and omits empty ones.
func writeTable(w *strings.Builder, align string, rows [][]string) {
	widths := make([]int, len(align))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			switch {
			case widths[i] == 0:
			case align[i] == 'l':
				fmt.Fprintf(&line, "  %-*s", widths[i], cell)
			default:
				fmt.Fprintf(&line, "  %*s", widths[i], cell)
			}
		}
		w.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}
}
