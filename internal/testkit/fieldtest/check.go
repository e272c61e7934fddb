package fieldtest

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
)

// Encoding describes one way in which a struct is sent or stored.
type Encoding[T any] struct {
	// Files says where to make the encoding carry a field.
	Files string
	// Samples are valid values that together set every field.
	Samples []T
	// Partial is set if the samples may leave fields unset, because an earlier encoding has dropped those.
	Partial bool
	// Carry encodes a sample, and returns what the receiver decodes. It must not change the sample.
	Carry func(T) (T, error)
	// Exceptions has the reason for each field that is meant to be dropped. A field is named by its path
	// without indexes, such as "Charges.Cost".
	Exceptions map[string]string
}

// Check fails the test unless each field that a sample sets arrives unchanged, or is an exception. It
// also fails for a field that no sample sets, and for an exception that is not needed.
func (e Encoding[T]) Check(t testing.TB) {
	t.Helper()
	c := comparison{exceptions: e.Exceptions, fields: make(map[string]outcome)}
	for i, sent := range e.Samples {
		got, err := e.Carry(sent)
		if err != nil {
			t.Errorf("sample %d does not arrive: %v. Change %s, or make the sample valid: %+v", i, err, e.Files, sent)
			return
		}
		c.compareFields("", reflect.ValueOf(sent), reflect.ValueOf(got))
	}

	for _, path := range slices.Sorted(maps.Keys(c.fields)) {
		field := c.fields[path]
		name := reflect.TypeFor[T]().String() + "." + path
		excepted := e.Exceptions[path] != ""
		switch {
		case !field.set && !e.Partial:
			t.Errorf("no sample sets %s: give it a value in this test", name)
		case field.loss != "" && !excepted:
			t.Errorf("%s is dropped (%s): carry it in %s, or add an exception with its reason to this test", name, field.loss, e.Files)
		case field.loss == "" && excepted:
			t.Errorf("%s is not dropped: remove its exception from this test", name)
		}
	}
	for path := range e.Exceptions {
		if _, exists := c.fields[path]; !exists {
			t.Errorf("%v has no field %s: remove its exception from this test", reflect.TypeFor[T](), path)
		}
	}
}

// outcome is what has happened to one field in all samples.
type outcome struct {
	set bool
	// loss describes a value that has not arrived. It is empty if all have.
	loss string
}

// comparison collects the outcomes by the paths of their fields.
type comparison struct {
	exceptions map[string]string
	fields     map[string]outcome
}

func (c *comparison) compareFields(prefix string, sent, got reflect.Value) {
	for field, value := range sent.Fields() {
		if field.IsExported() {
			c.compare(prefix+field.Name, value, got.FieldByIndex(field.Index))
		}
	}
}

func (c *comparison) compare(path string, sent, got reflect.Value) {
	switch {
	case c.exceptions[path] != "" || !hasFields(sent.Type()):
		c.compareWhole(path, sent, got)
	case sent.Kind() == reflect.Struct:
		c.compareFields(path+".", sent, got)
	default:
		c.compare(path, element(sent), element(got))
	}
}

func (c *comparison) compareWhole(path string, sent, got reflect.Value) {
	field := c.fields[path]
	if !sent.IsZero() {
		field.set = true
		if !equal(sent, got) {
			field.loss = fmt.Sprintf("sent `%+v`, got `%+v`", sent, got)
		}
	}
	c.fields[path] = field
}

// hasFields reports whether t is a struct whose fields are compared one by one, or leads to one.
func hasFields(t reflect.Type) bool {
	switch {
	case t == limitType, t == zoneType:
		return false
	case t.Kind() == reflect.Pointer, t.Kind() == reflect.Slice:
		return hasFields(t.Elem())
	}
	return t.Kind() == reflect.Struct
}

// element returns the target of a pointer or the first element of a slice, or else a zero value.
func element(v reflect.Value) reflect.Value {
	switch {
	case v.Kind() == reflect.Pointer && !v.IsNil():
		return v.Elem()
	case v.Kind() == reflect.Slice && v.Len() > 0:
		return v.Index(0)
	}
	return reflect.Zero(v.Type().Elem())
}

func equal(a, b reflect.Value) bool {
	if a.Type() == zoneType { // a zone also caches its latest lookup
		return fmt.Sprint(a) == fmt.Sprint(b)
	}
	return reflect.DeepEqual(a.Interface(), b.Interface())
}
