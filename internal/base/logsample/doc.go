// Package logsample limits how often a repeated event is logged.
package logsample
