package replay

import (
	"fmt"
	"strconv"
	"time"
)

// plot is a bar chart of a timeline. Its coordinates are percentages, so that it fills any
// width while its labels keep their size.
type plot struct {
	Title   string
	Series  []series
	Columns []column
	YTicks  []tick
	XTicks  []tick
}

// series is one colour of a plot. Its Class is defined in report.css.
type series struct {
	Name, Class string
	value       func(Point) int64
	// marker draws the value as a line across the column, instead of stacking it.
	marker bool
}

type column struct {
	X, Width string
	Tooltip  string
	Bars     []bar
}

type bar struct{ Class, X, Width, Y, Height string }

type tick struct {
	At, Label string
	Minor     bool // hidden on a narrow screen
}

func (r *Report) plots() []plot {
	t := r.Timeline
	admitted := series{Name: "Admitted", Class: "admitted", value: func(p Point) int64 { return p.Admitted }}
	denied := series{Name: "Denied", Class: "denied", value: func(p Point) int64 { return p.Denied }}
	plots := []plot{newPlot("Requests per "+t.Step(), t, admitted, denied)}

	denials := []series{denied}
	total := r.Denied + r.ShadowDenied
	if r.HasShadow() {
		denials = append(denials, series{Name: "Shadow denials", Class: "shadow", value: func(p Point) int64 { return p.ShadowDenied }})
	}
	if r.Against != nil {
		total += r.Against.Denied
		denials = append(denials, series{
			Name: "Denied by " + r.Against.Config.String(), Class: "against", marker: true,
			value: func(p Point) int64 { return p.AgainstDenied },
		})
	}
	if total > 0 {
		plots = append(plots, newPlot("Denials per "+t.Step(), t, denials...))
	}
	return plots
}

func newPlot(title string, t Timeline, all ...series) plot {
	p := plot{Title: title, Series: all, XTicks: timeTicks(t)}
	var most int64
	for _, point := range t.Points {
		var stack int64
		for _, s := range all {
			most = max(most, s.value(point))
			if !s.marker {
				stack += s.value(point)
			}
		}
		most = max(most, stack)
	}
	step := axisStep(most)
	top := max((most+step-1)/step, 1) * step
	for y := int64(0); y <= top; y += step {
		p.YTicks = append(p.YTicks, tick{At: share(top-y, top), Label: compact(y)})
	}
	n := int64(len(t.Points))
	for i := range n {
		point := t.Points[i]
		c := column{X: share(i, n), Width: share(1, n), Tooltip: t.label(point.Time) + " UTC"}
		var stack int64
		for _, s := range all {
			value := s.value(point)
			c.Tooltip += fmt.Sprintf("\n%s: %s", s.Name, number(value))
			switch {
			case value == 0:
			case s.marker:
				c.Bars = append(c.Bars, bar{s.Class, c.X, c.Width, share(top-value, top), "2"})
			default:
				stack += value
				c.Bars = append(c.Bars, bar{s.Class, share(10*i+1, 10*n), share(8, 10*n), share(top-stack, top), share(value, top)})
			}
		}
		p.Columns = append(p.Columns, c)
	}
	return p
}

// share writes part of whole as an SVG length.
func share(part, whole int64) string {
	return strconv.FormatFloat(100*float64(part)/float64(max(whole, 1)), 'f', 3, 64) + "%"
}

// axisStep returns 1, 2 or 5 times a power of ten that reaches most in at most five steps.
func axisStep(most int64) int64 {
	for power := int64(1); ; power *= 10 {
		for _, digit := range []int64{1, 2, 5} {
			if 5*digit*power >= most {
				return digit * power
			}
		}
	}
}

// compact writes 1500 as 1.5k.
func compact(n int64) string {
	value := float64(n)
	suffix := ""
	for _, next := range []string{"k", "M", "G"} {
		if value >= 1000 {
			value /= 1000
			suffix = next
		}
	}
	return strconv.FormatFloat(value, 'g', 4, 64) + suffix
}

// timeTicks labels up to eight columns, at round times where the step allows.
func timeTicks(t Timeline) (ticks []tick) {
	n := int64(len(t.Points))
	every := t.StepSeconds
	for _, every = range tickSteps {
		if every%t.StepSeconds == 0 && every*8 >= n*t.StepSeconds {
			break
		}
	}
	if every*8 < n*t.StepSeconds || every%t.StepSeconds != 0 {
		every = (n + 7) / 8 * t.StepSeconds
	}
	for i := range n {
		if at := t.Points[i].Time; floor(at.Unix(), every) == at.Unix() {
			minor := n > 1 && floor(at.Unix(), 2*every) != at.Unix()
			ticks = append(ticks, tick{At: share(2*i+1, 2*n), Label: tickLabel(at, every), Minor: minor})
		}
	}
	return ticks
}

var tickSteps = []int64{
	1, 2, 5, 10, 15, 30, minute, 2 * minute, 5 * minute, 10 * minute, 15 * minute, 30 * minute,
	hour, 2 * hour, 3 * hour, 6 * hour, 12 * hour, day, 2 * day, week, 2 * week, 4 * week,
}

func tickLabel(at time.Time, every int64) string {
	switch {
	case every > 4*week:
		return at.Format("Jan 2006")
	case at.Unix()%day == 0:
		return at.Format("Jan 2")
	case every >= minute:
		return at.Format("15:04")
	}
	return at.Format(time.TimeOnly)
}
