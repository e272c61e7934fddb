package transport

import (
	"reflect"
	"testing"

	"github.com/murmurate/murmurate/internal/counter"
	"github.com/murmurate/murmurate/internal/counter/countercall"
	"github.com/murmurate/murmurate/internal/keyspace"
	"github.com/murmurate/murmurate/internal/testkit"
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
		{keyspace.Control{Database: counter.LastDatabase}, true},
		{keyspace.Control{Database: counter.LastDatabase + 1}, false},
		{keyspace.Control{Action: keyspace.Flush + 1}, false},
		{keyspace.Control{Versions: []uint64{7, 8}}, false},
	} {
		call := countercall.Execute(1, &keyspace.Program{Control: c.control, Keys: []uint64{2}})
		valid := space.decode(testkit.Value(encodeCall(nil, &call)), new(zoneCache))
		if valid != c.valid || (valid && !reflect.DeepEqual(space.program.Control, c.control)) {
			t.Errorf("%+v became %+v, valid: %v", c.control, space.program.Control, valid)
		}
	}
}
