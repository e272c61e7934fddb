package harness

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// Command runs a command of this tree's program against n. It returns all that it printed, and its exit code.
func Command(n *Node, args ...string) (output string, code int) {
	n.T.Helper()
	cmd := exec.Command(Program(n.T), slices.Concat(args, []string{"--server", "http://" + n.HTTP})...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		n.T.Fatalf("%v: %v", args, err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// WantOutput checks that a Command prints each of texts, but none of those that begin with "!".
func WantOutput(t *testing.T, n *Node, args []string, texts ...string) {
	t.Helper()
	output, _ := Command(n, args...)
	for _, text := range texts {
		searched, forbidden := strings.CutPrefix(text, "!")
		if strings.Contains(output, searched) == forbidden {
			t.Errorf("%v at %s: want %q in:\n%s", args, n.Name, text, output)
		}
	}
}
