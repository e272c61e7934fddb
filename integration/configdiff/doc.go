// Package configdiff tests the comparison of configurations against what a real node then does.
//
// These tests link the whole daemon. In package config/diff they would add its modules to the go.sum of
// every application, because "go mod tidy" also follows the tests of the packages that it imports.
package configdiff
