package config

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/config/syntax"
	"github.com/murmurate/murmurate/internal/resources"
)

// document holds the configuration file and the files of policies_dir: what they
// set, on which lines, and the errors found while decoding them.
type document struct {
	sourceFile                        // the configuration file
	roots      map[string]*sourceFile // by the path of the policy
	config     *Config                // the defaults, overwritten by the files
	env        *expander
	faults     []Fault
	warnings   []Fault
	notes      []Fault // see Watch.Notes
	unsafe     []Fault // see Watch.Unsafe
	// unsound holds the paths that have an error, or that a misspelled name
	// probably meant. Further errors about them would only confuse.
	unsound map[string]bool
	// above holds the paths that contain an unsound one.
	above map[string]bool
	// unnamed holds the lists in which the name of an element is unsound.
	unnamed map[string]bool
	// meant holds the paths that unknown names probably meant, until settle.
	meant []string
	// explicit holds the protections whose value comes from the file.
	explicit map[string]bool
	// ignored holds the exemptions whose optional condition is empty.
	ignored map[string]bool
	// indexes speeds up lookups in large maps.
	indexes map[*syntax.Node]map[string]*syntax.Node
	// broken reports that the configuration file could not be parsed, or that decoding has stopped.
	broken bool
	// hasStopped reports that decoding cannot go on, because there are too many errors or too little memory.
	hasStopped bool
	// room bounds the memory of a reload. It is nil at a start.
	room *resources.Room
	// scalars counts the decoded values, and textBytes adds up their lengths. An alias counts at each use.
	scalars, textBytes int64
	// forOutline limits the validation to the policies; see Outline.
	forOutline bool
	// noListen reports that the HTTP listeners are not opened; see Source.NoListen.
	noListen bool
	// issuersFromFlag reports that http.jwt.issuers is not from the file.
	issuersFromFlag bool
	// settings are those of Watch.Settings.
	settings []diff.Setting
}

// parseDocument parses a configuration file; name is what errors call it.
func parseDocument(room *resources.Room, name string, data []byte) *document {
	d := &document{
		sourceFile: sourceFile{file: name, data: data},
		roots:      make(map[string]*sourceFile), config: Default(),
		unsound: make(map[string]bool), above: make(map[string]bool), unnamed: make(map[string]bool),
		explicit: make(map[string]bool), ignored: make(map[string]bool),
		room:    room,
		indexes: make(map[*syntax.Node]map[string]*syntax.Node),
	}
	d.config.Policies = nil
	d.config.Limiter.MaxKeys = resources.NodeMemory().DefaultMaxKeys(false)
	if tree, err := syntax.ParseWithin(room, name, data); err != nil {
		d.broken = true
		d.fault(err.Line, "", "%s", err.Detail)
		d.hasStopped = err.TooLarge
	} else {
		d.tree = tree
	}
	return d
}

// decodeFile fills d.config from the configuration file.
func (d *document) decodeFile(env *expander) {
	d.env = env
	d.decode(&d.tree, root, "", reflect.ValueOf(d.config).Elem())
	d.settle()
}

// settle marks the settings that unknown names meant and that are missing.
func (d *document) settle() {
	for _, path := range d.meant {
		if !d.written(path) {
			d.markUnsound(path)
		}
	}
	d.meant = nil
}

func (d *document) markUnsound(path string) {
	d.unsound[path] = true
	for at := parent(path); at != "" && !d.above[at]; at = parent(at) {
		d.above[at] = true
	}
	if element := strings.TrimSuffix(path, ".name"); strings.HasSuffix(element, "]") {
		d.unnamed[parent(element)] = true
	}
}

// place returns the file that contains path, and the path within it.
func (d *document) place(path string) (source *sourceFile, within string) {
	end := strings.IndexByte(path, ']') + 1
	if p := d.roots[path[:end]]; p != nil {
		return p, strings.TrimPrefix(path[end:], ".")
	}
	return &d.sourceFile, path
}

// find returns the node at path, or else the closest one that would contain it.
// It returns nil if no file has any part of path.
func (d *document) find(path string) (n *syntax.Node, exact bool) {
	source, within := d.place(path)
	n = &source.tree
	if listOf(path) == "overrides" {
		n = source.treeWithOverrides(d.room)
	}
	for step := range strings.FieldsFuncSeq(within, func(r rune) bool { return r == '.' || r == '[' }) {
		next := d.child(n, step)
		switch {
		case next != nil:
			n = next
		case n == &d.tree:
			return nil, false
		default:
			return n, false
		}
	}
	return n, true
}

// child follows one step of a path: a name, or an index followed by "]".
func (d *document) child(n *syntax.Node, step string) *syntax.Node {
	if digits, ok := strings.CutSuffix(step, "]"); ok {
		if n.Kind != syntax.List {
			return n // a single value in place of a list
		}
		if i, err := strconv.Atoi(digits); err == nil && i >= 0 && i < len(n.Children) {
			return &n.Children[i]
		}
		return nil
	}
	const large = 32
	if len(n.Children) < large {
		return n.Get(step)
	}
	if d.indexes[n] == nil {
		d.indexes[n] = make(map[string]*syntax.Node)
		for i := len(n.Children) - 1; i >= 0; i-- { // the first of a repeated key wins
			d.indexes[n][n.Children[i].Key] = &n.Children[i]
		}
	}
	return d.indexes[n][step]
}

// written reports whether a file gives path a value.
func (d *document) written(path string) bool {
	n, exact := d.find(path)
	return exact && n.Kind != syntax.Null
}

// line returns the line of the node that find returns, or 0.
func (d *document) line(path string) int {
	if n, _ := d.find(path); n != nil {
		return int(n.Line)
	}
	return 0
}

// fault reports an error in the value at path.
func (d *document) fault(line int, path, format string, args ...any) {
	d.markUnsound(path)
	d.faultBeside(line, path, format, args...)
}

// faultBeside reports an error that leaves the value at path usable.
func (d *document) faultBeside(line int, path, format string, args ...any) {
	if d.hasStopped {
		return
	}
	d.faults = append(d.faults, d.at(line, path, fmt.Sprintf(format, args...)))
	if len(d.faults) == maxFaults {
		d.stop(line, path, restNotChecked)
	}
}

// stop ends decoding with a last error.
func (d *document) stop(line int, path, detail string) {
	if !d.hasStopped {
		d.faults = append(d.faults, d.at(line, path, detail))
	}
	d.hasStopped = true
	d.broken = true
}

func (d *document) at(line int, path, detail string) Fault {
	source, within := d.place(path)
	return Fault{File: source.file, Line: line, Path: within, Detail: detail}
}

// indexed returns the path of the i-th element of the list at path.
func indexed(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

// join returns the path of name in the group at path.
func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// printable shortens and escapes user input for a one-line message.
func printable(s string) string {
	const most = 80
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "") + "..."
	}
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}
