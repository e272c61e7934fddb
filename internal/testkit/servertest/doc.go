// Package servertest runs package server for the tests of its optional listeners.
package servertest
