package syntax

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// show prints a tree, with the line of each scalar.
func show(n Node) string {
	var parts []string
	for _, child := range n.Children {
		parts = append(parts, strings.TrimPrefix(child.Key+"="+show(child), "="))
	}
	switch n.Kind {
	case Map:
		return "{" + strings.Join(parts, " ") + "}"
	case List:
		return "[" + strings.Join(parts, " ") + "]"
	case Null:
		return "null"
	default:
		return fmt.Sprintf("%s@%d", n.Value, n.Line)
	}
}

func TestParse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, text, want string }{
		{"", "{\n\t\"a\"\n:\"1\\/s\",\n\"b\":[\n\"\\ud83d\\udc26\x7f\",1E2,null,true]}", "{a=1/s@2 b=[🐦\x7f@5 1E2@5 null true@5]}"},
		{"c.json", "# YAML\n{a: 1,}", "{a=1@2}"},
		{"c.toml", "a: 1", "{a=1@1}"},
		{"", "# TOML\na.b = 0x10\n[[c]]\nd = [\n1_000,\n{e = true}]\n[[c]]\n[c.f]\ng = 'x'", "{a={b=16@2} c=[{d=[1000@5 {e=true@6}]} {f={g=x@9}}]}"},
		{"", "\xff\xfea\x00:\x00 \x00\x3d\xd8\x26\xdc", "{a=🐦@1}"},
		{"", "\xfe\xff\x00a\x00=\x001", "{a=1@1}"},
		{"", "\ufeff[a]\r\nb=1\r\n", "{a={b=1@2}}"},
		{"", "---\n---\na: !!str 1\n---\n# end\n", "{a=1@3}"},
		{"", "%YAML 1.2\n---\na: 1\n...\n", "{a=1@3}"},
		{"", "- &a {x: 1, y: 1}\n- &b {y: 2, z: 2}\n- {<<: [*a, *b], x: 3}", "[{x=1@1 y=1@1} {y=2@2 z=2@2} {x=3@3 y=1@1 z=2@2}]"},
		{"", "a: {b: [${B}], c: ${C:-1/s}}", "{a={b=[${B}@1] c=${C:-1/s}@1}}"},
	} {
		if n, err := Parse(c.name, []byte(c.text)); err != nil || show(n) != c.want {
			t.Errorf("Parse(%q) = %s, %v; want %s", c.text, show(n), err, c.want)
		}
	}
}

func TestParseErrors(t *testing.T) {
	t.Parallel()
	var aliases, wide strings.Builder
	aliases.WriteString("- &a0 [x]\n")
	for i := range maxTOMLKeys + 1 {
		fmt.Fprintf(&aliases, "- &a%d [*a%d, *a%[2]d]\n", i+1, i)
		fmt.Fprintf(&wide, "k%d = 1\n", i)
	}
	for _, c := range []struct{ name, text, want string }{
		{"c.json", "{\n\"a\": \"x\"\n\"b\": 2}", "line 3: invalid JSON"},
		{"", "{\"a\":\n[", "line 2: invalid JSON"},
		{"c.toml", "\n[a\n", "line 2: invalid TOML"},
		{"", "[a]\nb = 1\nb = 2", "line 3: invalid TOML"},
		{"", "[a]\n[b]\n[a]\n", "line 3: invalid TOML"},
		{"", "[a]\nb = [{c = 1, c = 2}]", "line 2: invalid TOML"},
		{"", "a = 1\n[[a]]\n", "line 2: invalid TOML"},
		{"", "[a]\nb = 010", "line 2: invalid TOML"},
		{"", "[a]\nb = ${B}", "in quotes"},
		{"", "[a]\nb = 5/s", "in quotes"},
		{"", wide.String(), "line 1001: this table has more than 1000 keys"},
		{"", aliases.String(), "aliases expand this file to more than"},
		{"", "a: &a\n  <<: *a", "line 2: the alias *a is inside its own anchor"},
		{"", "a: &bc 1\nb: *bc\nc: *b", "line 3: invalid YAML: unknown anchor"},
		{"", "a:\n  <<: x", "line 2: << merges a map"},
		{"", "a:\n  b:\u00a0c\n  d: e", "no-break space (U+00A0) on line 2"},
		{"", "a: [b]\u00a0\nc: d", "no-break space (U+00A0) on line 1"},
		{"", "```yaml\na: b\n```", "remove the Markdown"},
		{"", "a: !env X", "line 1: this YAML tag is not supported"},
		{"", strings.Repeat("- ", 200), "nested more than 100 levels"},
		{"", "a: 1\n---\n---\nb: 1", "line 3: a second YAML document"},
		{"", "\xff\xfe\n\x00a", "line 2: invalid UTF-16"},
		{"", "\xff\xfe\x3d\xd8a\x00", "line 1: invalid UTF-16"},
	} {
		if _, err := Parse(c.name, []byte(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Parse(%.60q): error = %v, want %s", c.text, err, c.want)
		}
	}
}

func TestLongListsAreBatched(t *testing.T) {
	t.Parallel()
	text := "a:\n- b:\n" + strings.Repeat("  - c: 1\n\n# note\n    d: [2]\n", 100)
	items := text[len("a:\n- b:\n"):]
	if batch, indent := nextBatch([]byte(items), 100); indent != 2 || len(batch) != 3*len(items)/100 {
		t.Errorf("nextBatch = %q, %d", batch, indent)
	}
	n, ok := parseBatched([]byte(text), 100)
	if !ok || !strings.HasSuffix(show(n), "{c=1@399 d=[2@402]}]}]}") {
		t.Errorf("parseBatched = %s, %v", show(n), ok)
	}
}

// Batching must not change what a file means, nor any line number.
func FuzzBatches(f *testing.F) {
	for _, text := range []string{
		"a:\n- 1\n- b:\n  - 2\n  - 3\n\n# c\n-\n  d: 4\ne: 5\n", "a:\r\n  - 1\r\n  - 2\r\n  - 3",
		"a: |\n  - 1\n  - 2\nb: 3\n", "- \"a\n- b\n- c\"\n- d\n", "- |+\n  a\n\n# b\n- >\n  - c\n",
		"a: &x 1\nb:\n- &x 2\n- *x\nc: *x\n", "a: &x\n- b: 1\n- c: 2\n<<: *x\n", "a: b\n  - c\n  - d\n",
		"- [a,\nb]\n- c\n---\n", "? - a\n  - b\n", "- - a\n  - b\n-\n- c\n",
		"a: 1\nb:\n- 2\nc: [3]\na: 4\n", "a: 1\nb: 2\n<<: {a: 3, c: 4}\nc: 5\n", "x: {\n a: 1,\n b: 2\n}\n", "- a: 1\n  b: 2\n  c: 3\n",
		"a: |\n  b: 1\n  c: 2\nd: 3\n", "a: 1\nb:\n|\n c\n", "- [${A}]\n- '${B}'\nc: [${C}]\n", "a: \"b\nc: d\"\ne: f\n",
	} {
		for size := range uint8(len(text)) {
			f.Add([]byte(text), size)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte, size uint8) {
		if text, err := DecodeText(data); err != nil || string(text) != string(data) || len(data) > maxDepth {
			return
		}
		got, ok := parseBatched(data, int(size))
		if want, err := parseYAML(data); ok && (err != nil || !reflect.DeepEqual(got, want)) {
			t.Errorf("%q: in batches %s; whole %s, %v", data, show(got), show(want), err)
		}
	})
}
