package server

import (
	"strings"
	"testing"
)

func TestListenerWithoutItsImport(t *testing.T) {
	t.Parallel()
	for config, want := range map[string]string{
		"redis: {listen: '127.0.0.1:0'}":                    `import _ "github.com/murmurate/murmurate/server/redis"`,
		"grpc: {listen: '127.0.0.1:0', domains_dir: rules}": `import _ "github.com/murmurate/murmurate/server/envoy"`,
	} {
		if _, err := Start(t.Context(), testOptions(t, config)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", config, err, want)
		}
	}
}
