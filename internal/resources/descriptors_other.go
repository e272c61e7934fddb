//go:build !unix

package resources

// DescriptorLimit returns the process's limit on open files.
func DescriptorLimit() Descriptors { return unlimited }
