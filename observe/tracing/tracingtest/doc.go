// Package tracingtest is an OTLP/HTTP collector on loopback, for tests.
//
// Applications do not need this package, and its names can change in any release.
package tracingtest
