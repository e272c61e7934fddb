// Package certexpiry finds out when PEM files of certificates stop being usable.
package certexpiry
