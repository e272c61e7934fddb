package observe

import "slices"

// maxScanned is the number of names up to which comparing them all is faster than hashing one.
const maxScanned = 12

// index is a map by name that is never written to.
type index[T any] struct {
	byName map[string]*T
	few    []indexEntry[T] // the same entries, or nil if there are more than maxScanned
}

type indexEntry[T any] struct {
	name  string
	value *T
}

func newIndex[T any](byName map[string]*T) *index[T] {
	x := &index[T]{byName: byName}
	if len(byName) <= maxScanned {
		for name, value := range byName {
			if entry := (indexEntry[T]{name, value}); name == InlinePolicy || name == UnknownPolicy {
				x.few = append(x.few, entry)
			} else { // configured names are asked for most
				x.few = slices.Insert(x.few, 0, entry)
			}
		}
	}
	return x
}

// get returns nil for an unknown name.
func (x *index[T]) get(name string) *T {
	if x.few == nil {
		return x.byName[name]
	}
	for i := range x.few {
		if x.few[i].name == name {
			return x.few[i].value
		}
	}
	return nil
}
