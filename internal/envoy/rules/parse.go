package rules

// Parse reads the content of a rule file. The name is for errors.
func Parse(name string, data []byte) (Config, error) {
	return Config{}, &Error{[]Problem{{Source: name, Detail: "the parser follows in the next commit"}}}
}
