package policy

import (
	"encoding/json"
	"errors"
	"strconv"
)

// LimitSpecs is a list of limits whose encoding includes what only [LimitSpec.Set] can give
// them: amounts with a fraction, and the names of weekdays. LimitSpec itself has no such
// methods, because they would replace the encoding of any struct that embeds it.
type LimitSpecs []LimitSpec

// MarshalYAML is like MarshalJSON, for YAML encoders.
func (l LimitSpecs) MarshalYAML() (any, error) { return l.encodable(), nil }

// MarshalJSON writes all settings of each limit. An amount is an exact decimal number.
func (l LimitSpecs) MarshalJSON() ([]byte, error) { return json.Marshal(l.encodable()) }

// encodable returns the limits, with a map in place of each that has a setting outside its fields.
func (l LimitSpecs) encodable() []any {
	list := make([]any, len(l))
	for i := range l {
		list[i] = &l[i]
		if l[i].text == (specText{}) {
			continue
		}
		settings := make(map[string]any)
		for _, name := range specSettings {
			if value := l[i].value(name); value != nil {
				settings[name] = value
			}
		}
		for _, name := range [...]string{"count", "burst", "max_count"} {
			text, _ := settings[name].(string)
			if amount, err := ParseAmount(text); err == nil {
				settings[name] = json.Number(amount.String())
			}
		}
		list[i] = settings
	}
	return list
}

// UnmarshalJSON reads what MarshalJSON writes. An amount may also be a string.
func (l *LimitSpecs) UnmarshalJSON(data []byte) error {
	var written []struct {
		LimitSpec
		Count    json.RawMessage `json:"count"`
		Burst    json.RawMessage `json:"burst"`
		MaxCount json.RawMessage `json:"max_count"`
		Anchor   json.RawMessage `json:"anchor"`
	}
	if err := json.Unmarshal(data, &written); err != nil {
		return err
	}
	*l = nil
	for i := range written {
		w := &written[i]
		if err := errors.Join(w.setJSON("count", w.Count), w.setJSON("burst", w.Burst),
			w.setJSON("max_count", w.MaxCount), w.setJSON("anchor", w.Anchor)); err != nil {
			return err
		}
		*l = append(*l, w.LimitSpec)
	}
	return nil
}

// setJSON sets a numeric setting from its JSON value, if there is one.
func (s *LimitSpec) setJSON(name string, data []byte) error {
	text, given := jsonText(data)
	if !given {
		return nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil { // LimitSpec.Limit checks the range
		*s.field(name).(specNumber).whole = &n
	} else if err := s.Set(name, text); err != nil {
		return &InputError{Field: name, Detail: err.Error()}
	}
	return nil
}
