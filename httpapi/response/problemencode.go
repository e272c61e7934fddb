package response

import (
	"encoding/json"

	"github.com/murmurate/murmurate/health"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// usualBytes is enough for a denial, apart from its detail and message.
const usualBytes = 256

// encodeWith returns what encoding/json would for p, and a newline. It adds message as error.message
// unless that is empty. It uses no reflection for a denial, because an attack consists of those.
func (p *Problem) encodeWith(message string) []byte {
	b := make([]byte, 0, usualBytes+len(p.Detail)+len(message))
	b = httpsyntax.AppendString(b, `{"type":`, p.Type)
	b = httpsyntax.AppendString(b, `,"title":`, p.Title)
	b = httpsyntax.AppendInt(b, `,"status":`, int64(p.Status))
	b = httpsyntax.AppendString(b, `,"detail":`, p.Detail)
	b = appendOptional(b, `,"field":`, p.Field)
	b = appendObjects(b, `,"errors":`, p.Errors)
	b = appendStrings(b, `,"violated-policies":`, p.Violated)
	b = appendOptional(b, `,"policy":`, p.Policy)
	b = appendOptional(b, `,"cause":`, p.Cause)
	b = appendObjects(b, `,"conditions":`, p.Conditions)
	if message != "" {
		b = httpsyntax.AppendString(b, `,"error":{"message":`, message)
		b = append(b, '}')
	}
	return append(b, "}\n"...)
}

// Each of these appends a label and a value, unless the value is empty.

func appendOptional(b []byte, label, s string) []byte {
	if s == "" {
		return b
	}
	return httpsyntax.AppendString(b, label, s)
}

func appendStrings(b []byte, label string, list []string) []byte {
	if len(list) == 0 {
		return b
	}
	b = append(b, label...)
	separator := "["
	for _, s := range list {
		b = httpsyntax.AppendString(b, separator, s)
		separator = ","
	}
	return append(b, ']')
}

func appendObjects[T FieldError | health.Condition](b []byte, label string, list []T) []byte {
	if len(list) == 0 {
		return b
	}
	encoded, _ := json.Marshal(list) // strings and booleans cannot fail
	b = append(b, label...)
	return append(b, encoded...)
}
