package tokenusage

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// Error says what is wrong with a usage object.
type Error struct {
	// Field is the path of the object, or of a field in it.
	Field  string
	Detail string
}

func (e *Error) Error() string { return e.Field + ": " + e.Detail }

// within returns e as an error about a field of the object at path.
func (e *Error) within(path string) *Error { return &Error{path + "." + e.Field, e.Detail} }

// Report is what a usage object says.
type Report struct {
	// Usage is that of the model that has answered.
	Usage Usage
	// Others holds the work of other models on the same answer, which Usage leaves out.
	Others []Call
	// Unread has the paths of the first few token counts above 0 that were not read. They are the
	// caller's text, cut to a bounded length.
	Unread []string
}

// MaxCalls is the most calls that a caller can add to one settlement.
const MaxCalls = 1000

// Call is the usage of one model.
type Call struct {
	Model string
	Usage Usage
}

// Parse reads a usage object, which errors call path. The report is empty if text is empty or null.
func Parse(path string, text []byte) (Report, *Error) {
	top, err := Decode(path, text)
	if top == nil {
		return Report{}, err
	}
	o := newObject(top)
	r := Report{Usage: o.usage(), Unread: o.unread}
	if o.invalid != nil {
		return Report{}, o.invalid.within(path)
	}
	if r.Usage == nil {
		return Report{}, &Error{path, o.whyUnknown()}
	}

	if err := r.addRaw(path, top); err != nil {
		return Report{}, err
	}
	if err := r.addIterations(path, top); err != nil {
		return Report{}, err
	}
	return r, r.Usage.checkSum(path)
}

// Decode returns the fields of a usage object, which errors call path, or nil if text is empty or null.
func Decode(path string, text []byte) (map[string]any, *Error) {
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, nil
	}
	var fields map[string]any
	err := json.Unmarshal(text, &fields)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, &Error{path, fmt.Sprintf("is not valid JSON at byte %d: %v", syntax.Offset, syntax)}
	}
	if err != nil {
		return nil, &Error{path, `must be a JSON object, such as {"input_tokens": 700, "output_tokens": 200}`}
	}
	return fields, nil
}

// whyUnknown says what to give in place of o, which has no counts.
func (o *object) whyUnknown() string {
	for _, name := range responseFields {
		if o.names(name) {
			return "is a whole response: give only the value of its field " + name
		}
	}
	var names []string
	for _, f := range formats {
		if f.name != "" {
			names = append(names, f.name)
		}
	}
	return "has none of the input and output counts of a known format (" + strings.Join(names, ", ") +
		"): give a usage object in one of them, or give costs instead"
}

// addRaw adds what an SDK has left in the provider's own object. top is the SDK's object, at path.
func (r *Report) addRaw(path string, top map[string]any) *Error {
	fields, _ := top[rawField].(map[string]any)
	if fields == nil {
		return nil
	}
	raw := Report{Usage: newObject(fields).usage()}
	kinds := rawKinds

	// A gateway may repeat the iterations at the top, where they are read anyway.
	if hasIterations(fields) && !hasIterations(top) {
		if err := raw.addIterations(path+"."+rawField, fields); err != nil {
			return err
		}
		r.Others = raw.Others
		for _, field := range raw.Unread {
			r.noteUnread(rawField + "." + field)
		}
		// Depending on its version, the SDK has added none or a part of each compaction to its counts.
		kinds = slices.Collect(maps.Keys(raw.Usage))
	}

	for _, kind := range kinds {
		if count, reported := raw.Usage[kind]; reported {
			r.Usage[kind] = max(r.Usage[kind], count)
		}
	}
	return nil
}

func (r *Report) noteUnread(path string) {
	if len(r.Unread) < maxUnread {
		r.Unread = append(r.Unread, path)
	}
}

// checkSum fails if a count of u, the object at path, or their total is too large to be a cost.
func (u Usage) checkSum(path string) *Error {
	largest := u[Input] + u[Output]
	for _, count := range u {
		largest = max(largest, count)
	}
	if largest > limiter.MaxCount {
		return &Error{path, fmt.Sprintf("must have at most %d tokens in all", int64(limiter.MaxCount))}
	}
	return nil
}
