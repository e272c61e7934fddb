package replication

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
)

// receive gives a some bytes as a transport message. It then gives it the items that they decode to
// as if b had sent them in this epoch, because few inputs would get that far by chance.
func receive(t *testing.T, a, b *meshNode, input []byte) {
	t.Helper()
	message := encode(nil, (&header{From: b.self}).code)
	items, _ := decodeAll(input)
	version := a.published.Load().Config(ownership.Primary).Version
	for _, it := range items {
		switch it := it.(type) {
		case *ownershipItem:
			it.To = a.self
			it.Version = version
		case *changesItem:
			it.Version = version
		case *requestItem:
			it.Version = version
		}
		message = appendItem(message, it)
	}
	for _, message := range [][]byte{input, message} {
		if reply := a.Receive("b", message); !decode(reply, new(answer).code) {
			t.Fatalf("malformed answer %x to %x", reply, message)
		}
	}
}

// seedItems returns sampleItems in both scopes, with and without configurations.
func seedItems() (seeds [][]byte) {
	for _, it := range sampleItems() {
		seeds = append(seeds, appendItem(nil, it))
		switch it := it.(type) {
		case *ownershipItem:
			it.Scope = ownership.Primary
			it.Config = nil
			if transfer, is := it.Body.(ownership.Transfer); is {
				it.Body = ownership.Transfer{Partition: transfer.Partition} // its replicas must be members
			}
		case *changesItem:
			it.Scope = ownership.Primary
		case *requestItem:
			it.Scope = ownership.Primary
		}
		seeds = append(seeds, appendItem(nil, it))
	}
	return seeds
}

// No transport message makes a member of a working cluster panic, at once or later.
func FuzzReceive(f *testing.F) {
	testkit.FullOnly(f)
	all := slices.Concat(seedItems()...)
	f.Add([]byte{})
	f.Add(all)
	f.Add(encode(nil, filled[header]().code))
	f.Add(append(encode(nil, (&header{From: ownership.Process{ID: 9, Instance: 1}}).code), all...))
	f.Fuzz(func(t *testing.T, input []byte) {
		inMesh(t, []string{"a", "b"}, func(m *mesh) {
			receive(m.t, m.nodes["a"], m.nodes["b"], input)
			time.Sleep(time.Second)
		})
	})
}
