package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestShellSyntaxInDataDirIsRefused(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"~": "${HOME}", "~/x": "${HOME}", "~bob/x": "full path", "$HOME/x": "${HOME}", "/var/$app/x": "${app}", "${STATE}/x": "--expand-env",
		"/var/x~": "", "/srv/PROGRA~1": "", "/mnt/c$/x": "",
	} {
		for _, s := range []Source{
			{File: write(t, "c.yaml", "node: {data_dir: '"+path+"'}")},
			{Env: []string{"MURMURATE_NODE_DATA_DIR=" + path}},
			{Flags: map[string]any{"node.data_dir": path}},
		} {
			if _, err := Load(s); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s from %+v: error = %v, want %q", path, s, err, want)
			}
		}
	}
}

func TestShellSyntaxInAMissingPathIsNamed(t *testing.T) {
	t.Parallel()
	for _, s := range []Source{
		{File: write(t, "c.yaml", "policies_dir: ~/p")},
		{File: write(t, "c.yaml", "http: {tls: {cert: ~/c, key: k}}")},
		{File: write(t, "c.yaml", "cluster: {tls: {cert: c, key: k, ca: $HOME/ca}}")},
		{Env: []string{"MURMURATE_HTTP_CHECK_TOKENS_FILE=~/tokens"}},
	} {
		if got := faultText(t, s); !strings.Contains(got, "is not expanded: write the full path, or use ${HOME}") {
			t.Errorf("error = %s", got)
		}
	}
}
