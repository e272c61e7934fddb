// Package script runs Lua scripts as Redis does.
package script
