// Package atomicfile replaces a private file so that a crash or an error leaves either the
// whole new content or the old one.
package atomicfile
