// Package repocheck has only tests. They check the repository's own rules, such as which package may
// import which, and that the tests which the design pages name exist.
package repocheck
