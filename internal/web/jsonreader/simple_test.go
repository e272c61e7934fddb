package jsonreader

import (
	"encoding/json"
	"slices"
	"testing"
)

const usualBatch = `{"checks":[{"key":"é","cost":10,"peek":true}, {"cost": 0, "key": null, "attributes": {"a": ""}}]}` + "\n"

// The reader relies on simple JSON being valid JSON. This tries every truncation and one-byte
// change of typical bodies.
func TestSimpleIsJSON(t *testing.T) {
	t.Parallel()
	usual := []byte(usualBatch)
	if !isSimpleJSON(usual) {
		t.Fatal("a usual batch is not simple")
	}
	for i := range usual {
		simpleIsJSON(t, usual[:i])
		simpleIsJSON(t, slices.Concat(usual[:i], usual[i+1:]))
		for c := range 256 {
			simpleIsJSON(t, slices.Concat(usual[:i], []byte{byte(c)}, usual[i:]))
			simpleIsJSON(t, slices.Concat(usual[:i], []byte{byte(c)}, usual[i+1:]))
		}
	}
}

func FuzzSimple(f *testing.F) {
	f.Add([]byte(usualBatch))
	f.Fuzz(func(t *testing.T, data []byte) { simpleIsJSON(t, data) })
}

func simpleIsJSON(t *testing.T, data []byte) {
	t.Helper()
	if isSimpleJSON(data) && !json.Valid(data) {
		t.Errorf("%q is taken for JSON", data)
	}
}
