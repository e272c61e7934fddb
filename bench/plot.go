package main

import (
	"image/color"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
)

// plot draws a bar for the median of each run, unless one was not measured.
func (f figures) plot(file, of string, names []string) error {
	p := plot.New()
	p.Title.Text = strings.TrimPrefix(of, ": ")
	var labels plotter.XYLabels
	for _, name := range slices.Backward(names) {
		if len(f[name+of]) == 0 {
			return nil
		}
		value := f[name+of].median()
		bar, err := plotter.NewBarChart(plotter.Values{value}, vg.Points(14))
		if err != nil {
			return err
		}
		bar.Horizontal, bar.XMin, bar.LineStyle.Width, bar.Color = true, float64(labels.Len()), 0, color.Gray{Y: 0xb0}
		if strings.Contains(name, ours) {
			bar.Color = color.RGBA{R: 0x1f, G: 0x6f, B: 0xb5, A: 0xff}
		}
		p.Add(bar)
		labels.XYs = append(labels.XYs, plotter.XY{X: value, Y: bar.XMin})
		labels.Labels = append(labels.Labels, digits(value)+" ("+name+")")
	}
	// Behind the bars, and with room to spare: whoever looks may have a wider font.
	text, err := plotter.NewLabels(labels)
	if err != nil {
		return err
	}
	text.Offset = vg.Point{X: 5, Y: -3}
	p.Add(text)
	p.X.Max *= 1.7
	p.HideAxes()
	return p.Save(vg.Points(480), vg.Points(float64(30+22*len(names))), dataDir+file)
}
