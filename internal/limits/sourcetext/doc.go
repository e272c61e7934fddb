// Package sourcetext reads the functions around a source in a policy, as in trim(lower(body:email)).
// Package policy parses and validates the source itself.
package sourcetext
