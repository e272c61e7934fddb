// Package tracingtest is an OTLP/HTTP collector on loopback, for tests.
package tracingtest
