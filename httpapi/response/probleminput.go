package response

import (
	"errors"
	"strings"

	"github.com/murmurate/murmurate/policy"
)

// Invalid returns an error in the named field, or in the whole body if field is empty.
func Invalid(field, detail string) error {
	return &policy.InputError{Field: field, Detail: detail}
}

// PrefixField prepends path to the field name of an InputError. Of several joined errors it
// keeps the first. It returns other errors unchanged.
func PrefixField(path string, err error) error {
	input, ok := errors.AsType[*policy.InputError](err)
	if !ok {
		return err
	}
	moved := *input
	switch {
	case moved.Field == "":
		moved.Field = path
	case path != "":
		moved.Field = path + "." + moved.Field
	}
	return &moved
}

// Clip truncates a client's input for use in a message.
func Clip(s string) string {
	const most = 80
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "..."
}
