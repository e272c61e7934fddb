package limiter_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/murmurate/murmurate/internal/limits/nodetable"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// noForgetVariable makes NewTestTable return the tables that applications get from NewTable.
const noForgetVariable = "LIMITER_NO_FORGET"

func init() {
	limiter.NewTestTable = func(o limiter.TableOptions) *limiter.Table {
		if os.Getenv(noForgetVariable) != "" {
			return limiter.NewTable(o)
		}
		return nodetable.New(o)
	}
}

// tablesOfBothModes returns a node's table, and one that does not forget.
func tablesOfBothModes(o limiter.TableOptions) []*limiter.Table {
	return []*limiter.Table{nodetable.New(o), limiter.NewTable(o)}
}

// The package's tests also pass with tables that do not forget.
func TestAllWithoutForget(t *testing.T) {
	testkit.FullOnly(t)
	if os.Getenv(noForgetVariable) != "" {
		t.Skip("this is already such a run")
	}
	t.Parallel()

	again := exec.CommandContext(t.Context(), testkit.Value(os.Executable()), "-test.timeout=10m")
	again.Env = append(os.Environ(), noForgetVariable+"=1")
	out, err := again.CombinedOutput()
	if err != nil {
		t.Errorf("%v; set %s=1 to repeat these failures:\n%s", err, noForgetVariable, out)
	}
}
