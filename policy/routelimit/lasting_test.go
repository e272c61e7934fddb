package routelimit

import (
	"strings"
	"testing"
	"time"
)

func TestDeployWarning(t *testing.T) {
	t.Parallel()
	minute := []time.Duration{time.Minute}
	for _, c := range []struct {
		name    string
		periods []time.Duration
		want    string
	}{
		{"login", minute, ""},
		{"shop-POST-login.d5bc1558d8", minute, ""},
		{"shop-POST-login.d5bc1558d8.2", minute, "only its order"},
		{limitName("POST /login\nmain.login", time.Minute), minute, "MURMURATE_APPLICATION"},
		{limitName("password reset", time.Minute), minute, ""},
		{limitName("auth:login", time.Minute), minute, ""},
		// Without its period, or with other characters, a user's name looks like a derived one.
		{limitName("password reset", time.Minute), nil, "unless you gave the limit a name"},
		{limitName("reset (EU)", time.Minute), minute, "unless you gave the limit a name"},
	} {
		got := DeployWarning(c.name, c.periods)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
