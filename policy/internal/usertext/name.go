package usertext

import "regexp"

var nameForm = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]{0,63}$`)

// ValidName reports whether name can name a policy, a limit or a capture of a path.
func ValidName(name string) bool { return nameForm.MatchString(name) }

// NameRule describes the names that [ValidName] accepts, for error messages.
const NameRule = "must be a letter followed by at most 63 letters, digits, '_', '.' or '-'"
