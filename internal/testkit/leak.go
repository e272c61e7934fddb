package testkit

import (
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// leakTimeout allows for memberlist, whose goroutines outlive its shutdown: a probe takes up
// to a second and a state exchange two, or longer on a busy machine.
const leakTimeout = 20 * time.Second

// Main runs the tests, waits until all goroutines have ended, and exits.
func Main(m *testing.M) { os.Exit(RunChecked(m)) }

// RunChecked is Main without the exit: it returns the exit code.
func RunChecked(m interface{ Run() int }) int {
	code := m.Run()
	if code != 0 {
		return code
	}
	if err := findLeaks(); err != nil {
		fmt.Fprintln(os.Stderr, "goroutines left behind:", err)
		return 1
	}
	return 0
}

// findLeaks reports the goroutines that outlast leakTimeout. goleak waits only two seconds.
func findLeaks() error {
	deadline := time.Now().Add(leakTimeout)
	err := goleak.Find()
	for err != nil && time.Now().Before(deadline) {
		err = goleak.Find()
	}
	return err
}
