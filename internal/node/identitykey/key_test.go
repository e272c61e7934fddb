package identitykey

import (
	"errors"
	"reflect"
	"testing"
)

func resolve(t *testing.T, identityKey, secret string) Key {
	t.Helper()
	k, err := Resolve(identityKey, secret)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestExportKeepsTheKeys(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ identityKey, secret string }{
		{"", ""},
		{"", "a secret that ends in a newline\n"},
		{"", exportPrefix + "is plain text in a secret"},
		{"a key, with \xff # in it", "a secret"},
	} {
		want := resolve(t, c.identityKey, c.secret)
		for _, pinned := range []string{want.Export(), " " + want.Export() + "\r\n"} {
			if got := resolve(t, pinned, "another secret"); !reflect.DeepEqual(got, want) {
				t.Errorf("%q: %q resolves to other keys", c, pinned)
			}
		}
	}
}

func TestExportFormatIsStable(t *testing.T) {
	t.Parallel()
	const want = "murmurate-identity-v1.Rh6D8iTOSMVCgE1WO-j_2HfppX5YpfvgT-ZQPdScEdE7tPgc_THmY_BuunjhoYyR"
	if got := resolve(t, "", "0123456789abcdef").Export(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMalformedExport(t *testing.T) {
	t.Parallel()
	good := resolve(t, "", "").Export()
	for _, bad := range []string{exportPrefix, good[:len(good)-1], good + "AAAA", good[:len(good)-1] + "!"} {
		if _, err := Resolve(bad, ""); !errors.Is(err, errMalformed) {
			t.Errorf("%q: error = %v", bad, err)
		}
	}
}
