package fieldtest

import (
	"reflect"
	"strconv"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

var (
	limitType    = reflect.TypeFor[limiter.Limit]()
	zoneType     = reflect.TypeFor[*time.Location]()
	durationType = reflect.TypeFor[time.Duration]()
)

// Filled returns a struct in which no exported field is zero, at any depth, except for interfaces and
// functions. Texts and numbers are small and distinct, but a byte is 1, because it is usually an
// enumeration. A slice or map has one element.
func Filled[T any]() T {
	var value T
	new(filler).fillFields(reflect.ValueOf(&value).Elem())
	return value
}

// filler counts the values that it has set.
type filler struct{ count int64 }

func (f *filler) fillFields(v reflect.Value) {
	for field, value := range v.Fields() {
		if field.IsExported() {
			f.fill(value)
		}
	}
}

func (f *filler) fill(v reflect.Value) {
	f.count++
	switch kind := v.Kind(); {
	case v.Type() == limitType:
		v.Set(reflect.ValueOf(limiter.Limit{Algorithm: limiter.FixedWindow, Count: f.count, Period: time.Hour}))
	case v.Type() == reflect.TypeFor[limiter.BatchNumber](): // its Place is bounded
		v.Set(reflect.ValueOf(limiter.BatchNumber{Sequence: uint64(f.count), Batch: 2, Place: 3}))
	case v.Type() == zoneType:
		zone, _ := time.LoadLocation("Asia/Tokyo") // package limiter embeds the zones
		v.Set(reflect.ValueOf(zone))
	case v.Type() == durationType:
		v.SetInt(f.count * int64(time.Millisecond))
	case kind == reflect.Struct:
		f.fillFields(v)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		f.fill(v.Elem())
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		f.fill(v.Index(0))
	case kind == reflect.Array:
		for i := range v.Len() {
			f.fill(v.Index(i))
		}
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(f.newValue(v.Type().Key()), f.newValue(v.Type().Elem()))
	case kind == reflect.String:
		v.SetString("text" + strconv.FormatInt(f.count, 10))
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.Uint8:
		v.SetUint(1)
	case v.CanUint():
		v.SetUint(uint64(f.count))
	case v.CanInt():
		v.SetInt(f.count)
	case v.CanFloat():
		v.SetFloat(float64(f.count))
	}
}

func (f *filler) newValue(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	f.fill(v)
	return v
}

// Clear sets the named fields of a struct to zero.
func Clear[T any](value *T, fields ...string) {
	for _, name := range fields {
		reflect.ValueOf(value).Elem().FieldByName(name).SetZero()
	}
}

// Limits returns valid limits that together set every field.
func Limits() []limiter.Limit {
	quota := Filled[limiter.Limit]()
	quota.Algorithm = limiter.Quota
	quota.Burst = 0
	quota.Align = limiter.AlignCalendar
	quota.Calendar = limiter.Month
	quota.Period = 30 * 24 * time.Hour
	quota.StartsAt = 9 * time.Hour
	quota.Unit = limiter.Money
	quota.UnitName = "usd"
	quota.Count = 5_000_000 // five dollars

	// Durable and InMemory exclude each other.
	inMemory := quota
	inMemory.Durable = false
	quota.InMemory = false

	bucket := Filled[limiter.Limit]()
	bucket.Algorithm = limiter.TokenBucket
	bucket.Unit = limiter.Bytes
	Clear(&bucket, "UnitName", "Align", "Calendar", "Zone", "Anchor", "StartsAt", "Durable", "InMemory", "NotifyAt", "Soft", "SpillTo")

	return []limiter.Limit{quota, inMemory, bucket}
}
