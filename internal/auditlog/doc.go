// Package auditlog writes the lines that record who has changed what.
//
// [Write] logs one change. Changes that applications also make all day, such as pauses, first go
// through [Routine], which sums them up when they are many.
package auditlog
