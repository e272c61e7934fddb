package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestShellSyntaxInDataDirWarns(t *testing.T) {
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
			if got := mustLoad(t, s).Warnings(); len(got) != min(len(want), 1) || !strings.Contains(fmt.Sprint(got), want) {
				t.Errorf("%s from %+v: warnings = %v, want %q", path, s, got, want)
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
