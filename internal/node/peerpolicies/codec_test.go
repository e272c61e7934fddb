package peerpolicies

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// setEveryField gives each part of v a value that is not zero.
func setEveryField(v reflect.Value) {
	switch kind := v.Kind(); {
	case v.Type() == zoneType:
		v.Set(reflect.ValueOf(time.UTC))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		setEveryField(v.Elem())
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			setEveryField(field)
		}
	case kind == reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		setEveryField(element)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("name"), element)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setEveryField(v.Index(0))
	case kind == reflect.Array:
		setEveryField(v.Index(0))
	case kind == reflect.String:
		v.SetString("text")
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1<<(v.Type().Bits()-1) - 1) // a float would round the largest
	default:
		v.SetUint(1)
	}
}

func TestEveryFieldOfAPolicyTravels(t *testing.T) {
	t.Parallel()
	var sent, received []policy.Policy
	setEveryField(reflect.ValueOf(&sent).Elem())
	testkit.Must(t, fill(reflect.ValueOf(&received).Elem(), testkit.Value(encode(sent))))
	p := &received[0]
	for _, limits := range [][]limiter.Limit{p.Limits, p.Tiers.Sets[0].Limits, p.Overrides[0].Limits} {
		limits[0].InMemory = true // release 0.7 would refuse it, so decode derives it from Durable
	}
	if !reflect.DeepEqual(sent, received) {
		t.Errorf("sent %+v, received %+v", sent, received)
	}
}

func TestPoliciesThatCannotBeReadAreRefused(t *testing.T) {
	t.Parallel()
	if _, err := decode([]byte(`[{"Name":"api","Invented":1}]`)); !errors.Is(err, errLaterRelease) {
		t.Errorf("a field of a later release gives %v", err)
	}
	for _, data := range []string{``, `{}`, `[{"Name":7}]`, `[{"Name":"api"}]`, `[{"Limits":[{"Zone":"Nowhere/Else"}]}]`} {
		if _, err := decode([]byte(data)); err == nil {
			t.Errorf("%s is accepted", data)
		}
	}
}
