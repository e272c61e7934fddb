package faults

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// skewedProgram builds the program with a time.Now that is off by the given
// time. Go reads the clock without libc, so libfaketime cannot do that, and
// Linux has no namespace for the wall clock.
func skewedProgram(t *testing.T, offset time.Duration) string {
	t.Helper()
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	original := filepath.Join(strings.TrimSpace(string(root)), "src", "time", "time.go")
	source, err := os.ReadFile(original)
	if err != nil {
		t.Fatal(err)
	}
	const reading = "sec, nsec, mono := runtimeNow()\n"
	if !bytes.Contains(source, []byte(reading)) {
		t.Fatalf("%s no longer contains %q", original, reading)
	}
	// The linker sets the offset. As a constant, each offset would compile every package again.
	source = bytes.Replace(source, []byte(reading), []byte(reading+"skew, _ := atoi(skewSeconds)\nsec += int64(skew)\n"), 1)
	source = append(source, "var skewSeconds string\n"...)
	setOffset := fmt.Sprintf("-ldflags=-X time.skewSeconds=%.0f", offset.Seconds())
	dir := t.TempDir()
	patched := filepath.Join(dir, "time.go")
	overlay := filepath.Join(dir, "overlay.json")
	built := filepath.Join(dir, "murmurate")
	replace, _ := json.Marshal(map[string]any{"Replace": map[string]string{original: patched}})
	for file, content := range map[string][]byte{patched: source, overlay: replace} {
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("go", "build", "-overlay", overlay, setOffset, "-o", built, "../../cmd/murmurate").CombinedOutput(); err != nil {
		t.Fatalf("building with a wrong clock: %v\n%s", err, out)
	}
	return built
}
