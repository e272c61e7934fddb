// Package auditlog writes the lines that record what an administrator has done.
package auditlog
