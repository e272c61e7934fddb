package config

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/config/syntax"
	"github.com/murmurate/murmurate/policy"
)

// decode stores n in dst, whose type s describes, and reports whether it did.
// A null or invalid value leaves dst unchanged.
func (d *document) decode(n *syntax.Node, s *schema, path string, dst reflect.Value) bool {
	switch {
	case n.Kind == syntax.Null:
		return false
	case s.short != "" && (n.Scalar() || (n.Kind == syntax.List && s.fields[s.short].doc.steps)):
		return d.decodeSetting(n, s.fields[s.short], join(path, s.short), dst)
	case dst.Kind() == reflect.Pointer:
		value := reflect.New(dst.Type().Elem())
		if !d.decode(n, s, path, value.Elem()) {
			return false
		}
		dst.Set(value)
		return true
	case s.kind == group:
		return d.decodeGroup(n, s, path, dst)
	case s.kind == list:
		return d.decodeList(n, s, path, dst)
	default:
		return d.decodeScalar(n, s, path, dst)
	}
}

func (d *document) decodeScalar(n *syntax.Node, s *schema, path string, dst reflect.Value) bool {
	if !n.Scalar() {
		d.fault(int(n.Line), path, "expected %s, got %s%s", kindNames[s.kind], describe(n), shapeHint(n, s))
		return false
	}
	written, ok := d.expand(n, s, path)
	if !ok {
		return false
	}
	d.scalars++
	d.textBytes += int64(len(written))
	if s.kind == text {
		dst.SetString(s.normalize(written))
		return true
	}
	value, err := s.parse(unambiguous(n, written))
	if err != nil {
		d.fault(int(n.Line), path, "%s", d.env.explain(path, err.Error()))
		return false
	}
	if i, ok := value.(int64); ok && dst.OverflowInt(i) {
		value = math.MaxInt // for validation to report the bound
	}
	dst.Set(reflect.ValueOf(value).Convert(dst.Type()))
	return true
}

// unambiguous removes the trailing zeros from a number such as 1.000 in JSON or TOML, where the
// point cannot be a thousands separator.
func unambiguous(n *syntax.Node, written string) string {
	if _, fraction, _ := strings.Cut(written, "."); n.Kind == syntax.Number && len(fraction) == 3 && bareNumber.MatchString(written) {
		return strings.TrimSuffix(strings.TrimRight(written, "0"), ".")
	}
	return written
}

// ignoredName matches the top-level names that are not settings: places for
// YAML anchors, and an editor's reference to the JSON Schema.
var ignoredName = regexp.MustCompile(`^(x-|[._]|\$schema$)`)

func (d *document) decodeGroup(n *syntax.Node, s *schema, path string, dst reflect.Value) bool {
	if n.Kind != syntax.Map {
		d.fault(int(n.Line), path, "expected a map (%s: ...), got %s", s.names[0], describe(n))
		return false
	}
	if !d.hasRoom(n, path, int64(len(n.Children))*indexEntryBytes) {
		return false
	}
	if s.isMatch() {
		expandShorthand(n, s)
	}
	top := path == "" || d.roots[path] != nil
	for i := 0; i < len(n.Children) && d.hasRoom(&n.Children[i], path, 0); i++ {
		entry := &n.Children[i]
		field := s.fields[entry.Key]
		first := d.child(n, entry.Key)
		switch {
		case field == nil && i > 0 && splitAtComma(&n.Children[i-1], entry):
			d.fault(int(entry.Line), join(path, printable(n.Children[i-1].Key)), "has a number with a comma: write it like 1500, or like 1.50 for money, or put it in quotes")
		case field == nil && i > 0 && isSecondRate(&n.Children[i-1], entry):
			d.fault(int(entry.Line), join(path, "rate"), "has several rates, but a limit has one: make %q a limit of its own, with a name", printable(entry.Key))
		case field == nil:
			d.unknown(entry, s, path, top)
		case first != entry:
			d.faultBeside(int(entry.Line), join(path, entry.Key), "is already set on line %d", first.Line)
		default:
			at := join(path, entry.Key)
			value := dst.FieldByIndex(field.field)
			if d.decodeSetting(entry, field, at, dst) && isProtection(at) {
				d.explicit[at] = true
			}
			d.checkEmpty(entry, field, at, value)
		}
	}
	return true
}

// endsInNumber matches a number, which may follow a currency symbol.
var endsInNumber = regexp.MustCompile(`^([+-]|\pL*\p{Sc} ?)?[0-9][0-9.]*$`)

// splitAtComma reports whether YAML has read one number as two entries, as in {rate: 1,50/month}.
func splitAtComma(before, entry *syntax.Node) bool {
	return entry.Kind == syntax.Null && entry.Line == before.Line &&
		endsInNumber.MatchString(before.Value) && strings.IndexAny(entry.Key, "0123456789") == 0
}

// isSecondRate reports whether YAML has read a list of rates as several entries, as in {rate: 50/h, 200/day}.
func isSecondRate(before, entry *syntax.Node) bool {
	if before.Key != "rate" || entry.Kind != syntax.Null {
		return false
	}
	_, err := policy.ParseRate(entry.Key)
	return err == nil
}

// unknown reports an entry that the group at path does not have. top says that
// the group is a whole file.
func (d *document) unknown(entry *syntax.Node, s *schema, path string, top bool) {
	if top && ignoredName.MatchString(entry.Key) {
		return
	}
	name := printable(entry.Key)
	line := int(entry.Line)
	at := join(path, name)
	d.markUnsound(join(path, "?")) // the group may lack what this entry was to set
	if strings.Contains(name, ".") {
		d.meant = append(d.meant, at)
	}
	switch near := policy.Nearest(name, s.names); {
	case top && entry.Anchored:
		d.faultBeside(line, at, "unknown setting%s; if it only holds YAML anchors, rename it to x-%s", didYouMean(name, s.names), name)
	case near != "":
		d.faultBeside(line, at, "unknown setting (did you mean %q?)", near)
		d.meant = append(d.meant, join(path, near))
	case sharedWithHTTP[at] != "":
		d.faultBeside(line, at, "unknown setting; this listener uses %s", sharedWithHTTP[at])
	default:
		d.faultBeside(line, at, "unknown setting; the settings here are %s", strings.Join(s.names, ", "))
	}
}

func (d *document) decodeList(n *syntax.Node, s *schema, path string, dst reflect.Value) bool {
	elements := n.Children
	if n.Kind != syntax.List {
		if !d.isElement(n, s.elem, path) {
			return false
		}
		elements = []syntax.Node{*n}
	}
	// An invalid element keeps its place, so that the others keep their paths.
	decoded := reflect.MakeSlice(dst.Type(), 0, 0)
	for i := 0; i < len(elements) && d.hasRoom(&elements[i], path, 0); i++ {
		// A policy is far larger than a line of a list that does not belong here. So room is made only
		// as decoding goes on, which it does not after too many errors.
		if i == decoded.Len() {
			length := min(len(elements), max(4*i, maxFaults))
			if !d.hasRoom(&elements[i], path, int64(length)*int64(dst.Type().Elem().Size())) {
				break
			}
			longer := reflect.MakeSlice(dst.Type(), length, length)
			reflect.Copy(longer, decoded)
			decoded = longer
		}
		at := indexed(path, i)
		switch {
		case d.decode(&elements[i], s.elem, at, decoded.Index(i)), d.unsound[at]:
		case len(elements) == 1 && elements[0].Scalar():
			return false // a placeholder that expanded to nothing
		default:
			d.fault(int(elements[i].Line), at, "is empty: remove it, or give it a value")
		}
	}
	dst.Set(decoded)
	return true
}

// isElement reports whether n can stand for a list with one element of type s.
// If not, it reports the error.
func (d *document) isElement(n *syntax.Node, s *schema, path string) bool {
	switch {
	case s.kind == group && !hasSetting(n, s):
		d.fault(int(n.Line), path, "expected a list such as [{%s: ..., %s: ...}], got %s", s.names[0], s.names[1], describe(n))
	case strings.Contains(n.Value, ","):
		d.fault(int(n.Line), path, "is one value with a comma in it: write a list, such as [a, b]")
	default:
		return true
	}
	return false
}

// hasSetting reports whether n is a map with at least one setting of group s.
func hasSetting(n *syntax.Node, s *schema) bool {
	return slices.ContainsFunc(n.Children, func(entry syntax.Node) bool { return s.fields[entry.Key] != nil })
}

var kindNames = map[kind]string{text: "a string", number: "a number", boolean: "true or false", duration: "a duration", ratio: "a number", amount: "an amount"}

// describe names a node in an error.
func describe(n *syntax.Node) string {
	switch n.Kind {
	case syntax.Map:
		return "a map"
	case syntax.List:
		return "a list"
	default:
		return `"` + printable(n.Value) + `"`
	}
}

// shapeHint explains a list of issuers, and a key source that YAML read as a map.
func shapeHint(n *syntax.Node, s *schema) string {
	if s.about == "JWT.issuer" && n.Kind == syntax.List {
		return "; list several issuers, each with its keys, under " + issuersPath
	}
	if !s.doc.sources || n.Kind != syntax.Map || len(n.Children) != 1 || !n.Children[0].Scalar() {
		return ""
	}
	return fmt.Sprintf(`; remove the space in "%s: %s"`, printable(n.Children[0].Key), printable(n.Children[0].Value))
}

// sharedWithHTTP maps settings that users expect the other listeners to have to the real ones.
var sharedWithHTTP = map[string]string{
	"redis.password": "http.check_tokens", "redis.requirepass": "http.check_tokens", "redis.tls": "http.tls", "grpc.tls": "http.tls",
}
