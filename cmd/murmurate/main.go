package main

import (
	"os"

	"github.com/murmurate/murmurate/internal/resources"
)

func main() {
	resources.DedicateProcess()
	os.Exit(run(os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
}
