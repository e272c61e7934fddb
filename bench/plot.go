package main

import (
	"errors"
	"image/color"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
)

var blue = color.RGBA{R: 0x1f, G: 0x6f, B: 0xb5, A: 0xff}

// plots draws those of the page's plots whose figures were measured.
func (f figures) plots() error {
	return errors.Join(
		f.plotRates("rate.svg", "Checks per second on one core, one in each request",
			checkRun, gatewayVsEmpty.ours, emptyRun, clusterRun, tlsRun, checkVsGuberGRPC.baseline, checkVsRedisRate.baseline, checkVsGuberHTTP.baseline),
		f.plotRates("batches.svg", "Checks per second on one core, in batches of 100",
			batchVsGuber.ours, clusterBatchVsGuber.ours, batchVsGuber.baseline, clusterBatchVsGuber.baseline),
		f.plotSeconds("overload.svg", overloadRates, "Checks completed per second at twice the peak load"),
		f.plotSeconds("overload-memory.svg", overloadMemory, "Resident memory of the three nodes, MiB"),
	)
}

// plotSeconds draws a figure that has a value for each second.
func (f figures) plotSeconds(file, figure, title string) error {
	if len(f[figure]) == 0 {
		return nil
	}
	var points plotter.XYs
	for i, value := range f[figure] {
		points = append(points, plotter.XY{X: float64(i + 1), Y: value})
	}
	line, err := plotter.NewLine(points)
	if err != nil {
		return err
	}
	line.Color = blue
	line.Width = vg.Points(1.5)
	p := plot.New()
	p.Add(line)
	p.Title.Text = title
	p.X.Label.Text = "Seconds"
	p.X.Min = 0
	p.Y.Min = 0
	p.Y.Max = 1.2 * p.Y.Max
	return p.Save(vg.Points(480), vg.Points(160), dataDir+file)
}

// plotRates draws a bar for the median rate of each run.
func (f figures) plotRates(file, title string, runs ...run) error {
	p := plot.New()
	p.Title.Text = title
	var labels plotter.XYLabels
	for _, r := range slices.Backward(runs) {
		if len(f[r.name+rate]) == 0 {
			return nil
		}
		value := f[r.name+rate].median()
		bar, err := plotter.NewBarChart(plotter.Values{value}, vg.Points(14))
		if err != nil {
			return err
		}
		bar.Horizontal = true
		bar.XMin = float64(labels.Len())
		bar.LineStyle.Width = 0
		bar.Color = color.Gray{Y: 0xb0}
		if strings.HasPrefix(r.name, "Murmurate") {
			bar.Color = blue
		}
		p.Add(bar)
		labels.XYs = append(labels.XYs, plotter.XY{X: value, Y: bar.XMin})
		labels.Labels = append(labels.Labels, digits(value)+" ("+r.name+")")
	}
	// Behind the bars, and with room to spare: whoever looks may have a wider font.
	text, err := plotter.NewLabels(labels)
	if err != nil {
		return err
	}
	text.Offset = vg.Point{X: 5, Y: -3}
	p.Add(text)
	p.X.Max *= 1.8
	p.HideAxes()
	return p.Save(vg.Points(480), vg.Points(float64(30+22*len(runs))), dataDir+file)
}
