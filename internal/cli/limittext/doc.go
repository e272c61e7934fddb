// Package limittext describes limits in the reports of explain and replay.
package limittext
