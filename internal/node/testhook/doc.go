// Package testhook lets the tests in testcluster/integration reach the parts of a
// node, so that the root package need not export them. Only tests may call [Of].
package testhook
