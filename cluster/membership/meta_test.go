package membership

import (
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/cluster"
)

func testMeta() meta {
	return meta{protocols: [2]uint8{1, 3}, shared: 42, Member: cluster.Member{
		ID: "n1", Incarnation: 1 << 60, Address: "10.0.0.1:7382", Role: cluster.RoleClient, State: cluster.StateLeaving, Version: "v1.2.3",
	}}
}

func TestMetaFits(t *testing.T) {
	t.Parallel()
	m := testMeta()
	m.ID = strings.Repeat("i", cluster.MaxIDBytes)
	m.Address = strings.Repeat("a", maxAddressBytes-2) + ":1"
	m.Version = strings.Repeat("v", maxVersionBytes)
	m.config = 1 << 63
	m.note = strings.Repeat("n", maxNoteBytes)
	m.outside = true
	b := m.encode()
	if len(b) > memberlist.MetaMaxSize {
		t.Errorf("the longest meta has %d bytes, gossip carries %d", len(b), memberlist.MetaMaxSize)
	}
	if got, err := decodeMeta(b); err != nil || got != m {
		t.Errorf("decoded %+v, %v", got, err)
	}
}

func TestDecodeMetaRefuses(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*meta){
		"no id":              func(m *meta) { m.ID = "" },
		"an id with a space": func(m *meta) { m.ID = "a b" },
		"a long id":          func(m *meta) { m.ID = strings.Repeat("i", cluster.MaxIDBytes+1) },
		"no port":            func(m *meta) { m.Address = "10.0.0.1" },
		"an unknown role":    func(m *meta) { m.Role = "boss" },
		"an unknown state":   func(m *meta) { m.State = 0 },
		"a reversed range":   func(m *meta) { m.protocols = [2]uint8{2, 1} },
	} {
		m := testMeta()
		change(&m)
		if got, err := decodeMeta(m.encode()); err == nil {
			t.Errorf("%s: decoded as %+v", name, got)
		}
	}
	m := testMeta()
	b := m.encode()
	for n := range b {
		if _, err := decodeMeta(b[:n]); err == nil {
			t.Errorf("decoded after %d of %d bytes", n, len(b))
		}
	}
	if got, err := decodeMeta(append(b, "a later version's field"...)); err != nil || got != m {
		t.Errorf("with more at the end: %+v, %v", got, err)
	}
}

func TestConfigIsOnlyAppendedToMeta(t *testing.T) {
	t.Parallel()
	m := testMeta()
	old := m.encode()
	m.config = 0x0102030405060708
	if got, want := string(m.encode()), string(old)+"\x01\x01\x02\x03\x04\x05\x06\x07\x08"; got != want {
		t.Errorf("encoded as %q, want %q", got, want)
	}
}

func TestNoteIsOnlyAppendedToMeta(t *testing.T) {
	t.Parallel()
	for config := range uint64(2) {
		m := testMeta()
		m.config = config
		want := string(m.encode()) + "\x02\x09some text"
		m.note = "some text"
		if got, err := decodeMeta([]byte(want)); err != nil || got != m || string(m.encode()) != want {
			t.Errorf("decoded as %+v (%v), encoded as %q", got, err, m.encode())
		}
	}
}

func TestMetaMustBeCompatible(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name      string
		protocols [2]uint8
		shared    uint64
		want      string
	}{
		{"the same", [2]uint8{protocolMin, protocolMax}, 42, ""},
		{"a newer one that speaks ours", [2]uint8{protocolMax, protocolMax + 4}, 42, ""},
		{"a newer one that does not", [2]uint8{protocolMax + 1, protocolMax + 4}, 42, "too far apart"},
		{"an older one", [2]uint8{0, protocolMin - 1}, 42, "stop every such node"},
		{"another identity", [2]uint8{protocolMin, protocolMax}, 43, "another identity key"},
	} {
		m := testMeta()
		m.protocols = tc.protocols
		m.shared = tc.shared
		err := m.compatibleWith(bootName(m.ID, nil), 42)
		if (tc.want == "") != (err == nil) || (err != nil && !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s: error %v, want %q", tc.name, err, tc.want)
		}
	}
}

func FuzzMeta(f *testing.F) {
	m := testMeta()
	f.Add(m.encode())
	f.Add([]byte{metaFormat})
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeMeta(b)
		if err != nil {
			return
		}
		if again, err := decodeMeta(m.encode()); err != nil || again != m {
			t.Fatalf("%+v became %+v, %v", m, again, err)
		}
	})
}

func TestRelease03IsKnownByItsGossipName(t *testing.T) {
	m := meta{protocols: [2]uint8{3, 3}}
	if err := m.compatibleWith("n1-abcdefghijkl", 0); !errors.Is(err, errOldProtocol) {
		t.Errorf("got %v, want %v", err, errOldProtocol)
	}
}
