// Package dirsync makes the names in a directory durable, where the file system can.
package dirsync
