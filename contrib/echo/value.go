package murmurateecho

import (
	"fmt"
	"net/http"
	"reflect"
	"strconv"

	"github.com/murmurate/murmurate/httpapi"
)

// ByValue keys requests by a value that earlier middleware stored with c.Set(name, ...), such as
// the authenticated user. It is shorthand for [httpapi.ByFunc] with [Value].
func ByValue(name string) httpapi.Key {
	return httpapi.ByFunc(func(r *http.Request) string { return Value(r, name) })
}

// Value returns what earlier middleware stored with c.Set(name, ...), as text. The value
// must be a string, number, boolean or fmt.Stringer, or a pointer to one. Anything else
// counts as missing and gives "". Use [Context] to read a field of a struct.
func Value(r *http.Request, name string) string {
	c := Context(r)
	if c == nil {
		return ""
	}
	return text(c.Get(name))
}

func text(value any) string {
	v := reflect.Indirect(reflect.ValueOf(value))
	if !v.IsValid() {
		return ""
	}
	if s, ok := value.(fmt.Stringer); ok {
		return s.String()
	}
	switch {
	case v.Kind() == reflect.String:
		return v.String()
	case v.CanFloat(): // numbers decoded from JSON; fmt would print large ones with an exponent
		return strconv.FormatFloat(v.Float(), 'f', -1, v.Type().Bits())
	case v.CanInt(), v.CanUint(), v.Kind() == reflect.Bool:
		return fmt.Sprint(v)
	}
	return ""
}
