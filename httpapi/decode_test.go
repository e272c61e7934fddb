package httpapi

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestBatchReusesOnlyEqualPolicyNames(t *testing.T) {
	t.Parallel()
	names := []struct{ written, want string }{ // want is empty for an invalid name
		{`"api"`, "api"}, {` "api"`, "api"}, {`"api2"`, "api2"}, {`"api"`, "api"}, {`"api\""`, `api"`},
		{`"\\n"`, `\n`}, {`"\n"`, "\n"}, {`"\n"`, "\n"}, {`"\ud800"`, ""}, {`"\ud800"`, ""}, {`7`, ""}, {`"api"`, "api"},
	}
	body := `{"checks":[{}`
	for _, n := range names {
		body += `,{"policy":` + n.written + `,"key":"k"}`
	}
	items, err := decodeBatch(nil, []byte(body+"]}"))
	testkit.Must(t, err)
	for i, n := range names {
		if got := items[i+1]; got.Policy != n.want || (got.err == nil && got.Key == "k") != (n.want != "") {
			t.Errorf("%s: policy %q, key %q, error %v; want policy %q", n.written, got.Policy, got.Key, got.err, n.want)
		}
	}
}

func BenchmarkDecodeCheck(b *testing.B) {
	body := []byte(`{"policy":"default","key":"user:42","cost":1}`)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := decodeCheck(body); err != nil {
			b.Fatal(err)
		}
	}
}
