package main

import (
	"path/filepath"
	"testing"
)

func TestUserStateDir(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	other := t.TempDir()
	type env = map[string]string
	for _, test := range []struct {
		goos string
		env  env
		want string
	}{
		{"linux", env{"HOME": home}, filepath.Join(home, ".local", "state", "murmurate")},
		{"darwin", env{"HOME": home}, filepath.Join(home, "Library", "Application Support", "murmurate")},
		{"windows", env{"HOME": home, "LOCALAPPDATA": other}, filepath.Join(other, "murmurate")},
		{"darwin", env{"HOME": home, "XDG_STATE_HOME": other}, filepath.Join(other, "murmurate")},
		{"linux", env{"XDG_STATE_HOME": "relative"}, ""},
		{"linux", env{"HOME": "."}, ""},
		{"linux", env{"HOME": filepath.Join(home, "nonexistent")}, ""},
		{"linux", env{}, ""},
	} {
		if got := userStateDir(test.goos, func(name string) string { return test.env[name] }); got != test.want {
			t.Errorf("%s with %v: got %q, want %q", test.goos, test.env, got, test.want)
		}
	}
}
