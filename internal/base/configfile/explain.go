package configfile

import (
	"bytes"
	"unicode/utf8"
)

// ExplainYAML adds the right line and a hint to a syntax error that the YAML
// library found in data. It is for formats that cannot use [Parse].
func ExplainYAML(data []byte, err error) *Error {
	if i := bytes.IndexFunc(data, forbiddenInYAML); i >= 0 {
		r, _ := utf8.DecodeRune(data[i:])
		return errorf(lineAt(data, i), "invalid YAML: the character %U is not allowed: remove it", r)
	}
	explained := yamlError(data, err)
	explained.Detail += pasteHint(data)
	return explained
}
