package syntax

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/resources"
)

// parseBatched and parseYAML have no memory limit.
func parseBatched(data []byte, size int) (n Node, ok bool) {
	n, err := new(parser).parseBatched(data, size)
	return n, err == nil
}

func parseYAML(data []byte) (Node, *Error) { return new(parser).parseYAML(data) }

func TestBatchesMeanWhatTheWholeFileMeans(t *testing.T) {
	t.Parallel()
	lines := []string{
		"a: 1", "a: 1", "b: [2, 3]", "c:", "c:", "- 4", "- d: 5", "-", "", "# note", "e: |", "e: |+", "f: {", "g: 6,", "}", `h: "i`, `j: k"`,
		"l: &x 7", "m: *x", "<<: {a: 8}", "n: [${O}]", "'p q': '${R}'", "batch: batch", "- batch", "? s", ": t", "text",
	}
	batched := 0
	for seed := range uint64(20_000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var text strings.Builder
		indent := 0
		for range 2 + random.IntN(6) {
			if random.IntN(3) == 0 {
				indent = 2 * random.IntN(3)
			}
			text.WriteString(strings.Repeat(" ", indent) + lines[random.IntN(len(lines))] + "\n")
		}
		got, ok := parseBatched([]byte(text.String()), random.IntN(30))
		if !ok {
			continue
		}
		batched++
		if want, err := parseYAML([]byte(text.String())); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%q: in batches %s; whole %s, %v", text.String(), show(got), show(want), err)
		}
	}
	if batched < 1000 {
		t.Errorf("only %d files were batched", batched)
	}
}

func TestMemoryLimit(t *testing.T) { //nolint:paralleltest // measures the memory of the process
	const (
		item     = "- {key: k, limits: [{algorithm: a, rate: 1/s}]}\n"
		tooLarge = "too large to reload within the memory limit of 1 MiB"
	)
	repeat := strings.Repeat
	for name, c := range map[string]struct{ text, want string }{
		"a long list":              {repeat(item, 3000), ""},
		"a long map":               {repeat("a line of a log: [a, b]\n", 6000), ""},
		"placeholders in brackets": {"a: [${A}]\nb:\n" + repeat(item, 3000) + "- [${B}]\n", ""},
		"comments":                 {repeat("# a, b, c: [d]\n", 20_000) + "a: 1\n", ""},
		"indented JSON":            {"[" + repeat("{\n \"a\": [\n  {\n   \"b\": 1\n  }\n ]\n},\n", 5000) + "1]", ""},
		"many TOML tables":         {repeat("[[a]]\nb = [1, 2, 3]\n", 8000), ""},
		"a syntax error at last":   {repeat(item, 8000) + "- a: b: c\n", "line 8001: invalid YAML: mapping values"},
		"a syntax error at first":  {"a: b: c\n" + repeat("{d: e}\n", 90_000), "line 1: invalid YAML: mapping values"},
		"too many items":           {repeat("- a\n", 250_000), tooLarge},
		"too many for the library": {"a: [" + repeat("b, ", 120_000) + "c]", tooLarge},
		"too many merges":          {"- &a {" + repeat("b: 1, ", 1000) + "}\n" + repeat("- <<: *a\n", 240) + "#" + repeat("c", 100_000), tooLarge},
		"too long a comment":       {"# " + repeat("a", 5<<20), tooLarge},
		"too much JSON":            {"[" + repeat("1,", 250_000) + "1]", tooLarge},
		"too long a TOML array":    {"a = [" + repeat("1,", 250_000) + "1]", tooLarge},
		"too many TOML tables":     {repeat("[[a]]\n", 250_000), tooLarge},
	} {
		data := []byte(c.text)
		got, err := ParseWithin(resources.NewRoom(1<<20), "file", data) // which has only the least room
		if c.want != "" {
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s: got %v, want %s", name, err, c.want)
			}
			continue
		}
		if want, _ := Parse("file", data); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the limit has changed the result: %v", name, err)
		}
	}
}
