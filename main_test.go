package murmurate_test

import (
	"context"
	"os"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMain(m *testing.M) {
	testkit.RaiseParallelism() // clusters take seconds to form
	os.Exit(testkit.RunChecked(closingProcessNode{m}))
}

// closingProcessNode runs the tests, and then closes the node of murmurate.Limit.
type closingProcessNode struct{ tests *testing.M }

func (c closingProcessNode) Run() int {
	code := c.tests.Run()
	_ = murmurate.ProcessNode().Close(context.Background())
	return code
}
