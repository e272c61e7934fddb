package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Fault is one error or warning about a configuration.
type Fault struct {
	// File and Line locate a setting from a file. Line starts at 1; 0 means the whole
	// file.
	File string `json:"file,omitempty"`
	Line int    `json:"line,omitempty"`
	// Var names the environment variable or flag that gave the setting, if any.
	Var string `json:"var,omitempty"`
	// Path is the setting, such as "policies[0].limits[1].rate", or "limits[1].rate" in a
	// file of policies_dir. It is empty if no single setting is concerned.
	Path string `json:"path,omitempty"`
	// Detail says what is wrong and how to fix it.
	Detail string `json:"detail"`
}

// String formats f as FILE:LINE: PATH: DETAIL, or VARIABLE: PATH: DETAIL.
func (f Fault) String() string {
	var parts []string
	switch {
	case f.Line > 0:
		parts = append(parts, fmt.Sprintf("%s:%d", f.File, f.Line))
	case f.File != "":
		parts = append(parts, f.File)
	case f.Var != "":
		parts = append(parts, f.Var)
	}
	if f.Path != "" {
		parts = append(parts, f.Path)
	}
	return strings.Join(append(parts, f.Detail), ": ")
}

// Faults is the error for an invalid configuration. It lists every problem found. The search
// stops after 10,000 invalid settings.
type Faults struct { //nolint:errname // plural: it is many faults
	// List is never empty. Errors in the configuration file come first, by line, then
	// those in policies_dir, then the others.
	List []Fault
}

// maxFaults is the number of errors at which decoding stops. An error takes much more memory than the
// line that causes it, and a wrong file can have one on every line.
const maxFaults = 10_000

var restNotChecked = fmt.Sprintf("the rest is not checked, because there are %d errors so far", maxFaults)

// maxPrinted is the number of errors that Faults.Error lists.
const maxPrinted = 50

// Error lists the first 50 errors, one per line, and counts the rest.
func (f *Faults) Error() string {
	var lines []string
	for _, fault := range f.List[:min(len(f.List), maxPrinted)] {
		lines = append(lines, fault.String())
	}
	if more := len(f.List) - maxPrinted; more > 0 {
		lines = append(lines, fmt.Sprintf("... and %d more (%d errors in total)", more, len(f.List)))
	}
	return strings.Join(lines, "\n")
}

// sort puts list in the order of [Faults.List].
func (d *document) sort(list []Fault) {
	layer := func(file string) int {
		switch file {
		case d.file:
			return 0
		case "":
			return 2
		default:
			return 1
		}
	}
	slices.SortStableFunc(list, func(a, b Fault) int {
		return cmp.Or(
			cmp.Compare(layer(a.File), layer(b.File)),
			cmp.Compare(a.File, b.File),
			cmp.Compare(a.Line, b.Line),
			cmp.Compare(a.Var, b.Var),
		)
	})
}

// nameNoBreakSpaces explains the errors that quote a no-break space. YAML reads
// one as part of a name or a value, so there is no syntax error to report it.
func nameNoBreakSpaces(list []Fault) {
	for i, f := range list {
		if text := f.Path + f.Detail; strings.Contains(text, `\u00a0`) || strings.Contains(text, "\u00a0") {
			list[i].Detail += "; replace the no-break space (U+00A0) with a space"
		}
	}
}
