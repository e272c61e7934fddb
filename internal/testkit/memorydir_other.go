//go:build !linux

package testkit

// memoryDir returns "", because only Linux has a standard directory in memory.
func memoryDir() string { return "" }
