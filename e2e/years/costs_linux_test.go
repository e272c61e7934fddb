package years

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// daysPerLine is how many days each line of the progress sums up.
const daysPerLine = 30

// cost is a figure that must not grow with the cluster's age.
type cost struct {
	name, unit string
	// growth is the factor by which its median may rise.
	growth float64
}

var (
	heapCost      = cost{"heap", "KiB", 1.05}
	residentCost  = cost{"resident", "KiB", 1.1}
	goroutineCost = cost{"goroutines", "", 1.1}
	diskCost      = cost{"disk", "KiB", 1.15}
	// The logs are most of so small a directory, and would hide a slow growth of the live records.
	recordsCost = cost{"records", "KiB", 1.05}
	joinCost    = cost{"join", "ms", 1.25}

	allCosts = []cost{heapCost, residentCost, goroutineCost, diskCost, recordsCost, joinCost}
)

type sample struct {
	cost  cost
	day   int
	value float64
}

// costs measures the daemons.
type costs struct {
	t       *testing.T
	samples []sample
}

func (c *costs) noteJoins(today int, joins []time.Duration) {
	for _, d := range joins {
		c.samples = append(c.samples, sample{joinCost, today, d.Seconds() * 1000})
	}
}

// measure samples the daemon that has run longest, which is another one each day.
func (c *costs) measure(f *fleet) {
	n := f.daemons()[0]
	n.Get("/debug/pprof/heap?gc=1") // leaves only the live objects
	metrics := n.Get("/metrics")
	note := func(of cost, value float64) { c.samples = append(c.samples, sample{of, f.today, value}) }
	note(heapCost, c.metric(metrics, "go_memstats_heap_alloc_bytes")/1024)
	note(residentCost, c.metric(metrics, "process_resident_memory_bytes")/1024)
	note(goroutineCost, c.metric(metrics, "go_goroutines"))
	note(diskCost, sizeOfFiles(f.Disk(n.Name), "")/1024)
	note(recordsCost, sizeOfFiles(f.Disk(n.Name), ".base")/1024)
}

func (c *costs) metric(page []byte, name string) float64 {
	found := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindSubmatch(page)
	if found == nil {
		c.t.Fatalf("the metrics lack %s", name)
	}
	return testkit.Value(strconv.ParseFloat(string(found[1]), 64))
}

// sizeOfFiles adds up the files whose names end in suffix. It skips those that the node deletes meanwhile.
func sizeOfFiles(dir, suffix string) (bytes float64) {
	filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && strings.HasSuffix(path, suffix) {
			if info, err := entry.Info(); err == nil {
				bytes += float64(info.Size())
			}
		}
		return nil
	})
	return bytes
}

// median is that of a cost from one day up to another, which is left out.
func (c *costs) median(of cost, from, to int) float64 {
	var values []float64
	for _, s := range c.samples {
		if s.cost == of && from <= s.day && s.day < to {
			values = append(values, s.value)
		}
	}
	slices.Sort(values)
	return values[len(values)/2]
}

// between describes the medians of all costs.
func (c *costs) between(from, to int) string {
	var parts []string
	for _, of := range allCosts {
		parts = append(parts, strings.TrimSpace(fmt.Sprintf("%s %.0f %s", of.name, c.median(of, from, to), of.unit)))
	}
	return fmt.Sprintf("days %d to %d: %s", from+1, to, strings.Join(parts, ", "))
}

// requireFlat compares the first three months of the second year with the last three of the run.
func (c *costs) requireFlat(days int) {
	const year, quarter = 365, 91
	if days < year+2*quarter {
		c.t.Logf("%d days are too few to judge the costs", days)
		return
	}
	c.t.Log(c.between(year, year+quarter))
	c.t.Log(c.between(days-quarter, days))
	for _, of := range allCosts {
		early := c.median(of, year, year+quarter)
		late := c.median(of, days-quarter, days)
		if late > early*of.growth {
			c.t.Errorf("%s grew from %.0f to %.0f %s, which is more than %.2f times", of.name, early, late, of.unit, of.growth)
		}
	}
}
