package testkit

import (
	"reflect"
	"testing"
)

// CopiesEveryField fails the test unless setting any field of a From changes the field with the
// same name in what convert returns. fill must implement every interface that is the type of a field.
func CopiesEveryField[From, To any](t *testing.T, convert func(*From) To, fill any) {
	t.Helper()
	for field := range reflect.TypeFor[From]().Fields() {
		var from From
		before := reflect.ValueOf(convert(&from)).FieldByName(field.Name)
		setNonZero(reflect.ValueOf(&from).Elem().FieldByName(field.Name), fill)
		after := reflect.ValueOf(convert(&from)).FieldByName(field.Name)
		if !after.IsValid() || reflect.DeepEqual(after.Interface(), before.Interface()) {
			t.Errorf("field %s is not copied", field.Name)
		}
	}
}

func setNonZero(v reflect.Value, fill any) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Struct:
		setNonZero(v.Field(0), fill)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Func:
		v.Set(reflect.MakeFunc(v.Type(), nil))
	case reflect.Interface:
		v.Set(reflect.ValueOf(fill))
	default:
		v.SetInt(1)
	}
}
