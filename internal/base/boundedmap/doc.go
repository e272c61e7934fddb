// Package boundedmap provides a map of bounded size that forgets its oldest entries.
//
// The entries are kept in two generations. When the newer one is full, it becomes the older one, and
// the previous older one is dropped. That bounds the memory without a sweep or a list of the entries.
package boundedmap
