package peerpolicies

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/murmurate/murmurate/internal/base/valuehash"
	"github.com/murmurate/murmurate/policy"
)

// Policies travel as JSON with the names of their Go fields, which digests depend on too. The types' own
// JSON forms are for people, and leave out settings.

var zoneType = reflect.TypeFor[*time.Location]()

// errLaterRelease is the error for a field that this release does not have. Ignoring it could give a false answer.
var errLaterRelease = errors.New("they have settings of a later release")

func encode(policies []policy.Policy) ([]byte, error) {
	return json.Marshal(plainForm(reflect.ValueOf(policies)))
}

// plainForm returns v as maps, slices and basic values.
func plainForm(v reflect.Value) any {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer && v.IsNil():
		return nil
	case v.Type() == zoneType:
		return v.Interface().(*time.Location).String()
	case kind == reflect.Pointer:
		return plainForm(v.Elem())
	case kind == reflect.Struct:
		fields := make(map[string]any)
		for field, value := range v.Fields() {
			if !valuehash.IsEmpty(value.Interface()) && !valuehash.Omits(field) {
				fields[field.Name] = plainForm(value)
			}
		}
		return fields
	case kind == reflect.Map:
		entries := make(map[string]any)
		for key, value := range v.Seq2() {
			entries[key.String()] = plainForm(value)
		}
		return entries
	case kind == reflect.Slice, kind == reflect.Array:
		elements := make([]any, v.Len())
		for i := range elements {
			elements[i] = plainForm(v.Index(i))
		}
		return elements
	case kind == reflect.String:
		return v.String()
	case kind == reflect.Bool:
		return v.Bool()
	case v.CanInt():
		return v.Int()
	default:
		return v.Uint()
	}
}

// decode returns the set of the policies that encode was given.
func decode(data []byte) (*policy.Set, error) {
	var policies []policy.Policy
	if err := fill(reflect.ValueOf(&policies).Elem(), data); err != nil {
		return nil, err
	}
	set, err := policy.NewSet(policies...)
	if err != nil {
		return nil, err
	}
	return set.WithQuotasInMemory(), nil // the sender has marked its durable ones
}

// fill sets v, which is zero, to the value whose plainForm is in data.
func fill(v reflect.Value, data json.RawMessage) error {
	switch kind := v.Kind(); {
	case string(data) == "null":
		return nil
	case v.Type() == zoneType:
		return fillZone(v, data)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return fill(v.Elem(), data)
	case kind == reflect.Struct:
		return fillStruct(v, data)
	case kind == reflect.Map:
		return fillMap(v, data)
	case kind == reflect.Slice, kind == reflect.Array:
		return fillList(v, data)
	case kind == reflect.String:
		return fillBasic(v.SetString, data)
	case kind == reflect.Bool:
		return fillBasic(v.SetBool, data)
	case v.CanInt():
		return fillBasic(v.SetInt, data)
	default:
		return fillBasic(v.SetUint, data)
	}
}

func fillBasic[T any](set func(T), data json.RawMessage) error {
	var value T
	err := json.Unmarshal(data, &value)
	set(value)
	return err
}

func fillZone(v reflect.Value, data json.RawMessage) error {
	var name string
	if err := json.Unmarshal(data, &name); err != nil {
		return err
	}
	zone, err := time.LoadLocation(name)
	v.Set(reflect.ValueOf(zone))
	return err
}

func fillStruct(v reflect.Value, data json.RawMessage) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return err
	}
	for name, value := range fields {
		field := v.FieldByName(name)
		if !field.CanSet() {
			return errLaterRelease
		}
		if err := fill(field, value); err != nil {
			return err
		}
	}
	return nil
}

func fillMap(v reflect.Value, data json.RawMessage) error {
	var entries map[string]json.RawMessage
	if err := json.Unmarshal(data, &entries); err != nil {
		return err
	}
	v.Set(reflect.MakeMap(v.Type()))
	for key, value := range entries {
		element := reflect.New(v.Type().Elem()).Elem()
		if err := fill(element, value); err != nil {
			return err
		}
		v.SetMapIndex(reflect.ValueOf(key).Convert(v.Type().Key()), element)
	}
	return nil
}

func fillList(v reflect.Value, data json.RawMessage) error {
	var elements []json.RawMessage
	if err := json.Unmarshal(data, &elements); err != nil {
		return err
	}
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), len(elements), len(elements)))
	}
	if len(elements) > v.Len() {
		return fmt.Errorf("%w: a list is too long", errLaterRelease)
	}
	for i, element := range elements {
		if err := fill(v.Index(i), element); err != nil {
			return err
		}
	}
	return nil
}
