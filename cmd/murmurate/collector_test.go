package main

import "testing"

func TestCollectorPercent(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		liveMB, scannedMB uint64
		want              int
	}{
		"before the first collection": {0, 0, 200},
		"a million counters":          {64, 1, 12},
		"ten million":                 {640, 2, 6},
		"all is pointers":             {640, 640, 200},
	} {
		if got := collectorPercent(row.liveMB<<20, row.scannedMB<<20); got != row.want {
			t.Errorf("%s: %d, want %d", name, got, row.want)
		}
	}
}
