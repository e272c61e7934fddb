package tokenusage

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// These bound the paths that a caller can make the node build and log. No format comes near them.
const (
	maxDepth     = 4
	maxNameRunes = 48
	maxUnread    = 16
)

// object holds the fields of one usage object by the keys of their paths.
type object struct {
	top     map[string]any   // as it was decoded
	counts  map[string]int64 // those that some format reads
	present map[string]bool  // all that are not null
	unread  []string         // the paths of the token counts that no format has
	invalid *Error           // about the first invalid count; its Field is a path within the object
}

func newObject(top map[string]any) *object {
	o := &object{top: top, counts: make(map[string]int64), present: make(map[string]bool)}
	o.addFields("", top, 1)
	return o
}

// addFields records fields in a fixed order, so that an object always gets the same error.
func (o *object) addFields(prefix string, fields map[string]any, depth int) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		o.add(prefix+shorten(name), fields[name], depth)
	}
}

// add records the value at path, and all within it.
func (o *object) add(path string, value any, depth int) {
	isReadApart := path == iterationsField || path == rawField
	if value == nil || isReadApart || depth > maxDepth {
		return
	}
	key := keyOf(path)
	o.present[key] = true
	if index.counted[key] {
		o.addCount(path, key, value)
		return
	}

	switch value := value.(type) {
	case map[string]any:
		o.addFields(path+".", value, depth+1)
	case []any:
		for _, element := range value {
			o.add(path+labelOf(element), element, depth+1)
		}
	case float64:
		countsTokens := strings.Contains(key, "token") && value > 0 && value == math.Trunc(value)
		if countsTokens && !index.included[key] && len(o.unread) < maxUnread {
			o.unread = append(o.unread, path)
		}
	}
}

func (o *object) addCount(path, key string, value any) {
	// A float64 holds every whole number up to limiter.MaxCount exactly.
	number, isNumber := value.(float64)
	if isNumber && number >= 0 && number <= limiter.MaxCount && number == math.Trunc(number) {
		o.counts[key] = max(o.counts[key], int64(number))
	} else if o.invalid == nil {
		o.invalid = &Error{path, fmt.Sprintf("must be a whole number from 0 to %d, without quotes, or null", int64(limiter.MaxCount))}
	}
}

// labelOf returns what an element adds to the path of its list.
func labelOf(element any) string {
	fields, _ := element.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		label, isText := fields[name].(string)
		if isText && slices.Contains(listLabels, keyOf(name)) {
			return "." + shorten(label)
		}
	}
	return ""
}

func shorten(name string) string {
	if len(name) <= maxNameRunes {
		return name
	}
	return fmt.Sprintf("%.*s", maxNameRunes, name)
}

// has reports whether o has a value other than null at path.
func (o *object) has(path string) bool {
	return o.present[keyOf(path)]
}

// names reports whether o has a field of exactly this name, even if it is null.
func (o *object) names(name string) bool {
	_, found := o.top[name]
	return found
}

// count returns the largest value of the spellings of one count.
func (o *object) count(spelled []string) (count int64, found bool) {
	for _, spelling := range spelled {
		var sum int64
		for _, key := range index.terms[spelling] {
			term, given := o.counts[key]
			sum += term
			found = found || given
		}
		count = max(count, sum)
	}
	return count, found
}
