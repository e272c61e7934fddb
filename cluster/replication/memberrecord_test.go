package replication

import (
	"reflect"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/ring"
)

// unpaged encodes a member record as release 0.3 does.
func unpaged(s *storedState) []byte {
	b := encode(nil, s.code)
	b[0] = unpagedFormat
	return b
}

func TestMemberRecordFormats(t *testing.T) {
	t.Parallel()
	want := filled[storedState]()
	want.State.Serial = 0
	got, ok := decodeMemberRecord(map[string][]byte{mainPart: unpaged(want)})
	if !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("unpaged: got %+v, want %+v", got, want)
	}

	want.Strays[0].Origin = *filled[ownership.Version]()
	member := storedState{Process: want.Process, Disk: ownership.Disk{State: want.State}}
	page := headerPage{want.Copies, want.Strays}
	parts := map[string][]byte{mainPart: encode(nil, member.code), pagePart(3): encode(nil, page.code)}
	got, ok = decodeMemberRecord(parts)
	if !ok || !reflect.DeepEqual(got, want) {
		t.Errorf("paged: got %+v, want %+v", got, want)
	}

	parts[pagePart(4)] = []byte{0xff}
	got, ok = decodeMemberRecord(parts)
	if ok || got.ID != 0 || len(got.Copies) > 0 {
		t.Errorf("with a malformed page: got %+v", got)
	}
}

func TestOnlyChangedHeadersAreSaved(t *testing.T) {
	inPair(t, func(m *mesh, a, _ *meshNode) {
		a.update(func() {
			a.Driver.disk.saveHeaderLocked(ownership.Op{Kind: ownership.OpLabel, Partition: partitionsPerPage})
		})
		time.Sleep(time.Second)
		if n := len(a.disk.stored().Copies); n != ring.Partitions {
			m.t.Errorf("the disk has %d headers, want all", n)
		}
		if saved := a.disk.lastSaved; len(saved) != 1 || saved[pagePart(1)] == nil {
			m.t.Errorf("%d parts were written, want only page 1", len(saved))
		}
	})
}
