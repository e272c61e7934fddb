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
		control         keyspace.Control
		valid, optional bool
	}{
		{keyspace.Control{Versions: []uint64{7}}, true, false},
		{keyspace.Control{Action: keyspace.Watch}, true, false},
		{keyspace.Control{Action: keyspace.Flush, Database: 1}, true, false},
		{keyspace.Control{Database: counter.LastDatabase}, true, true},
		{keyspace.Control{Database: counter.LastDatabase + 1}, false, true},
		{keyspace.Control{Action: keyspace.Flush + 1}, false, false},
		{keyspace.Control{Versions: []uint64{7, 8}}, false, false},
	} {
		call := countercall.Execute(1, &keyspace.Program{Control: c.control, Keys: []uint64{2}})
		if sent := requiredProtocol(&call) <= protocolV9; sent != c.optional {
			t.Errorf("%+v: sent to release 0.3: %v", c.control, sent)
		}
		valid := space.decode(testkit.Value(encodeCall(nil, &call, protocolV10)), new(zoneCache))
		if valid != c.valid || (valid && !reflect.DeepEqual(space.program.Control, c.control)) {
			t.Errorf("%+v became %+v, valid: %v", c.control, space.program.Control, valid)
		}
		valid = space.decode(testkit.Value(encodeCall(nil, &call, protocolV9)), new(zoneCache))
		if !valid || !reflect.DeepEqual(space.program.Control, keyspace.Control{}) {
			t.Errorf("the next call, in protocol 9, has %+v, valid: %v", space.program.Control, valid)
		}
	}
}
