// Package core tests the features of the built program that need no other software.
package core
