package httpapi

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"log/slog"
	"reflect"
	"testing"
	"unicode/utf16"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestSpellingsGiveTheSameResult(t *testing.T) {
	t.Parallel()
	const check = `{"policy":"api","key":"é/😀","cost":10}`
	for name, c := range map[string]struct{ path, clean, other string }{
		"UTF-8 mark":    {"/v1/check", check, "\ufeff" + check},
		"UTF-16LE":      {"/v1/check", check, inUTF16(binary.LittleEndian, check+"\r\n")},
		"UTF-16BE":      {"/v1/check", check, inUTF16(binary.BigEndian, check)},
		"escapes":       {"/v1/check", check, `{"p\u006flicy":"api","key":"\u00e9\/\ud83d\ude00","cost":1E+1}`},
		"zero":          {"/v1/check", `{"policy":"api","key":"a","cost":0}`, `{"policy":"api","key":"a","cost":-0.0}`},
		"one check":     {"/v1/check/batch", `{"checks":[` + check + `]}`, `{"checks":` + check + `}`},
		"one bad check": {"/v1/check/batch", `{"checks":[{"x":{}}]}`, `{"checks": {"x":{}} }`},
		"settle":        {"/v1/settle", `{"receipt":"good","cost":812}`, `{"receipt":"good","cost":8.12e2}`},
		"renew":         {"/v1/renew", `{"lease":"a-token","ttl_ms":2000}`, `{"lease":"a-token","ttl_ms":2000.0}`},
		"enumerations": {"/v1/check",
			`{"key":"a","limit":{"algorithm":"fixed_window","count":5,"period":"1h","align":"first","unit":"bytes"}}`,
			`{"key":"a","limit":{"algorithm":"Fixed_Window","count":5.0,"period":"1h","align":"FIRST","unit":"Bytes"}}`},
	} {
		clean := newFake(t, api())
		other := newFake(t, api())
		want := serve(New(Options{Node: clean}).Handler(), "POST", c.path, c.clean)
		got := serve(New(Options{Node: other}).Handler(), "POST", c.path, c.other)
		if got.Code != 200 || got.Body.String() != want.Body.String() || !reflect.DeepEqual(clean.asked, other.asked) || !reflect.DeepEqual(clean.settled, other.settled) {
			t.Errorf("%s: got %s, want %s", name, got.Body, want.Body)
		}
	}
}

func TestOverrideWithASingleLimit(t *testing.T) {
	t.Parallel()
	h, _ := overridden(t, slog.New(slog.DiscardHandler))
	want := serve(h, "PUT", "/v1/overrides/api/k", `{"limits":[{"name":"burst","algorithm":"token_bucket","rate":"5/s","burst":9}]}`)
	got := serve(h, "PUT", "/v1/overrides/api/k", `{"limits":{"name":"burst","algorithm":"TOKEN_BUCKET","rate":"5/s","burst":9.0}}`)
	if got.Code != 200 || got.Body.String() != want.Body.String() {
		t.Errorf("got %s, want %s", got.Body, want.Body)
	}
}

func TestCostAttributeWithAFraction(t *testing.T) {
	t.Parallel()
	p := api()
	p.Cost.Attr = "units"
	node := newFake(t, p)
	h := New(Options{Node: node}).Handler()
	w := serve(h, "POST", "/v1/check", `{"key":"a","attributes":{"units":5.0,"version":1.0}}`)
	if decoded[struct{ Cost int }](t, w).Cost != 5 || node.asked[0].Attributes.Attr("version") != "1.0" {
		t.Errorf("got %s", w.Body)
	}
	wantProblem(t, serve(h, "POST", "/v1/check", `{"key":"a","attributes":{"units":5.5}}`), 400, "attributes.units", "whole number")
}

func TestBodyEncodings(t *testing.T) {
	t.Parallel()
	const check = `{"policy":"api","key":"a"}`
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	if _, err := z.Write([]byte(check)); errors.Join(err, z.Close()) != nil {
		t.Fatal("cannot compress")
	}
	h := New(Options{Node: newFake(t, api())}).Handler()
	for _, c := range []struct {
		coding, body string
		want         int
	}{
		{"gzip", zipped.String(), 415}, {"", zipped.String(), 415}, {"identity, BR", check, 415}, {"snappy", "\x01", 415},
		{"identity", check, 200}, {"UTF-8", check, 200},
	} {
		if w := serve(h, "POST", "/v1/check", c.body, "Content-Encoding", c.coding); w.Code != c.want {
			t.Errorf("Content-Encoding %q: status %d, want %d", c.coding, w.Code, c.want)
		}
	}
	for _, body := range []string{"\xff\xfe{", "\xfe\xff\xd8\x3d", "\xfe\xff\xd8\x3d\x00a", "\xfe\xff\xde\x00\xd8\x3d"} {
		wantProblem(t, serve(h, "POST", "/v1/check", body), 400, "", "not valid UTF-16")
	}
}
