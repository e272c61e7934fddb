// Package hostaddr finds the address at which other hosts reach this one.
package hostaddr
