package config

import (
	"testing"

	"github.com/murmurate/murmurate/internal/resources"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMain(m *testing.M) {
	resources.DedicateProcess() // so that the defaults do not depend on this machine's memory
	testkit.Main(m)
}
