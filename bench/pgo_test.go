package main

import (
	"os"
	"testing"

	"github.com/google/pprof/profile"
)

func TestReleaseProfileHasStartLinesAndNoPaths(t *testing.T) {
	data, err := os.ReadFile(releaseProfile)
	if err != nil {
		t.Fatal(err)
	}
	p, err := profile.ParseData(data)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range p.Mapping {
		if m.File != "" {
			t.Errorf("the profile names the program %s", m.File)
		}
	}
	usable := false
	for _, f := range p.Function {
		usable = usable || f.StartLine > 0
		if f.Filename != "" {
			t.Fatalf("the profile names the file %s", f.Filename)
		}
	}
	if !usable {
		t.Error("no function has a start line, which the compiler needs")
	}
}
