// Package boltfile reads the data file of releases 0.1 and 0.2, for its migration.
//
// The file is a bbolt database. Each record has a checksum, and the bucket "sums" has one for
// each other bucket. bbolt trusts its pages, so this package reads them itself: it accepts any
// content, and recovers the intact records of a damaged file.
package boltfile
