package murmurate

import (
	"reflect"
	"testing"
)

func TestEveryOptionReachesTheNode(t *testing.T) {
	t.Parallel()
	for field := range reflect.TypeFor[Options]().Fields() {
		var o Options
		defaults := reflect.ValueOf(o.internal()).FieldByName(field.Name)
		setNonZero(reflect.ValueOf(&o).Elem().FieldByName(field.Name))
		got := reflect.ValueOf(o.internal()).FieldByName(field.Name)
		if !got.IsValid() || reflect.DeepEqual(got.Interface(), defaults.Interface()) {
			t.Errorf("Options.internal does not copy %s", field.Name)
		}
	}
}

func setNonZero(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Struct:
		setNonZero(v.Field(0))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Func:
		v.Set(reflect.MakeFunc(v.Type(), nil))
	case reflect.Interface:
		v.Set(reflect.ValueOf(struct {
			Network
			Observer
		}{}))
	default:
		v.SetInt(1)
	}
}
