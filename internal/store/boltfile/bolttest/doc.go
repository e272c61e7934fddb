// Package bolttest writes data files as releases 475bc80 and 069f779 do, for tests of their migration.
package bolttest
