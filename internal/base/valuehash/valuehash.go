package valuehash

import (
	"fmt"
	"hash"
	"io"
	"reflect"
	"slices"
	"strconv"
	"time"
)

// Write adds v to h. v must not be a nil pointer.
func Write(h hash.Hash, v any) {
	h.Write(appendValue(h, nil, reflect.ValueOf(v)))
}

// IsEmpty reports whether v has nothing that Write would tell from a zero value.
func IsEmpty(v any) bool { return isEmpty(reflect.ValueOf(v)) }

// Omits reports whether Write leaves out a field, because it has the tag valuehash:"-". That is for a
// field that follows from the others, and that earlier releases lack.
func Omits(field reflect.StructField) bool { return field.Tag.Get("valuehash") == "-" }

// appendValue appends an unambiguous text form of v. A list of overrides can take megabytes, so
// after each element of a list it moves the text so far to out, unless that is nil.
func appendValue(out io.Writer, b []byte, v reflect.Value) []byte {
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[*time.Location]():
		return strconv.AppendQuote(b, v.Interface().(*time.Location).String())
	case kind == reflect.Pointer:
		return appendValue(out, b, v.Elem())
	case kind == reflect.Struct:
		b = append(b, '{')
		for i := range v.NumField() {
			if field := v.Field(i); !isEmpty(field) && !Omits(v.Type().Field(i)) {
				b = append(append(b, v.Type().Field(i).Name...), ':')
				b = append(appendValue(out, b, field), ',')
			}
		}
		return append(b, '}')
	case kind == reflect.Map:
		var entries []string
		for key, value := range v.Seq2() {
			entries = append(entries, string(appendValue(nil, append(appendValue(nil, nil, key), ':'), value)))
		}
		slices.Sort(entries)
		return fmt.Append(b, entries)
	case kind == reflect.Slice, kind == reflect.Array:
		b = append(b, '[')
		for i := range v.Len() {
			b = append(appendValue(out, b, v.Index(i)), ',')
			if out != nil {
				_, _ = out.Write(b) // a hash does not fail
				b = b[:0]
			}
		}
		return append(b, ']')
	case v.CanInt(): // not by its String method, whose wording may change
		return strconv.AppendInt(b, v.Int(), 10)
	case v.CanUint():
		return strconv.AppendUint(b, v.Uint(), 10)
	default:
		return strconv.AppendQuote(b, fmt.Sprint(v))
	}
}

// isEmpty reports whether v is a zero value, or differs from one only by slices that are
// empty and not nil.
func isEmpty(v reflect.Value) bool {
	if v.Kind() != reflect.Struct {
		return v.IsZero() || (v.Kind() == reflect.Slice && v.Len() == 0)
	}
	for i := range v.NumField() {
		if !isEmpty(v.Field(i)) {
			return false
		}
	}
	return true
}
