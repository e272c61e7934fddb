package transport

import (
	"reflect"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

func TestControlOnTheWire(t *testing.T) {
	var space callBuffer
	for _, c := range []struct {
		control keyspace.Control
		valid   bool
	}{
		{keyspace.Control{Versions: []uint64{7}}, true},
		{keyspace.Control{Action: keyspace.Watch}, true},
		{keyspace.Control{Action: keyspace.Flush, Database: 1}, true},
		{keyspace.Control{Database: keyspace.LastDatabase}, true},
		{keyspace.Control{Database: keyspace.LastDatabase + 1}, false},
		{keyspace.Control{Action: keyspace.Flush + 1}, false},
		{keyspace.Control{Versions: []uint64{7, 8}}, false},
	} {
		call := limiter.NewExecute(1, &keyspace.Program{Control: c.control, Keys: []uint64{2}})
		valid := space.decode(testkit.Value(encodeCall(nil, &call)), new(limiter.LimitReader))
		if valid != c.valid || (valid && !reflect.DeepEqual(space.program.Control, c.control)) {
			t.Errorf("%+v became %+v, valid: %v", c.control, space.program.Control, valid)
		}
	}
}
