package tokenusage

import "encoding/json"

// Merged holds the usage objects of one stream as a single object. Its zero value is empty.
//
// A later field replaces an earlier one, except with null or 0, which is how events spell the counts
// that they do not repeat. That holds in every format, so middleware can merge what only the node reads.
type Merged map[string]any

// With adds the fields of a later event to m, and returns the result. It shares no object with later.
func (m Merged) With(later map[string]any) Merged {
	if m == nil {
		m = make(Merged, len(later))
	}
	for name, value := range later {
		switch fields, isObject := value.(map[string]any); {
		case isObject:
			earlier, _ := m[name].(map[string]any)
			m[name] = map[string]any(Merged(earlier).With(fields))
		case value == nil:
		case value == 0.0 && m[name] != nil:
		default:
			m[name] = value
		}
	}
	return m
}

// JSON returns the text of m, or nil if m is empty.
func (m Merged) JSON() []byte {
	if len(m) == 0 {
		return nil
	}
	text, _ := json.Marshal(m) // the values were decoded from JSON
	return text
}
