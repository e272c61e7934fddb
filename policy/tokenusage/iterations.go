package tokenusage

import (
	"fmt"
	"slices"
)

// iterationsField is where Anthropic lists the steps of a call. The counts beside it cover only the
// messages of the model that has answered.
const iterationsField = "iterations"

// iteration is one step of a call.
type iteration struct {
	Call
	kind string
	// A message is either a part of the answer, or from a model that has declined before a fallback.
	answered, declined bool
}

// hasIterations reports whether a usage object lists any steps.
func hasIterations(fields map[string]any) bool {
	elements, _ := fields[iterationsField].([]any)
	return len(elements) > 0
}

// addIterations adds the steps that the counts of top, the object at path, leave out.
func (r *Report) addIterations(path string, top map[string]any) *Error {
	elements, _ := top[iterationsField].([]any)
	steps, err := r.readIterations(path, elements)
	if err != nil {
		return err
	}
	r.Usage.dropStaleCache(steps)

	for _, step := range steps {
		switch {
		case step.answered, step.Usage.Count(Tokens, 0) == 0:
		case step.kind == "compaction":
			for kind := range r.Usage {
				r.Usage[kind] += step.Usage[kind]
			}
			if err := r.Usage.checkSum(path); err != nil { // at each step, so that the sums cannot overflow
				return err
			}
		case step.kind == "advisor_message", step.declined && step.Usage[Output] > 0:
			r.Others = append(r.Others, step.Call)
		default:
			// The type is unknown, or a model has declined before any output. Whether that is billed
			// depends on its reason, which the usage object does not give.
			r.noteUnread(iterationsField + "." + shorten(step.kind))
		}
	}
	return nil
}

// readIterations returns the steps of the object at path that have counts.
func (r *Report) readIterations(path string, elements []any) (steps []iteration, _ *Error) {
	if len(elements) > MaxCalls {
		return nil, &Error{path + "." + iterationsField, fmt.Sprintf("must have at most %d entries, got %d", MaxCalls, len(elements))}
	}
	fallback := fallbackModel(elements)
	for i, element := range elements {
		fields, _ := element.(map[string]any)
		o := newObject(fields)
		if o.invalid != nil {
			return nil, o.invalid.within(fmt.Sprintf("%s.%s[%d]", path, iterationsField, i))
		}
		for _, field := range o.unread {
			r.noteUnread(iterationsField + "." + field)
		}

		step := iteration{Call: Call{Usage: o.usage()}}
		if step.Usage == nil {
			continue
		}
		if err := step.Usage.checkSum(path); err != nil {
			return nil, err
		}
		step.kind, _ = fields["type"].(string)
		step.Model, _ = fields["model"].(string)
		if step.kind == "message" || step.kind == "fallback_message" {
			step.declined = fallback != "" && step.Model != "" && step.Model != fallback
			step.answered = !step.declined
		}
		steps = append(steps, step)
	}
	return steps, nil
}

// dropStaleCache removes the cache counts of u that belong to a first step that is not part of the answer.
// A stream's first event can have them, and [Merged] keeps them although the last event has 0.
func (u Usage) dropStaleCache(steps []iteration) {
	if len(steps) == 0 {
		return
	}
	for _, kind := range [...]string{cachedInput, cacheWrite} {
		inAnswer := slices.ContainsFunc(steps, func(step iteration) bool { return step.answered && step.Usage[kind] > 0 })
		ofFirstStep := u[kind] > 0 && u[kind] == steps[0].Usage[kind]
		if ofFirstStep && !inAnswer {
			u[Input] = max(u[Input]-u[kind], 0)
			u.copyWithin(kind, nil)
		}
	}
}

// fallbackModel returns the model that has answered after others declined, or "".
func fallbackModel(steps []any) (model string) {
	for _, element := range steps {
		if step, _ := element.(map[string]any); step["type"] == "fallback_message" {
			model, _ = step["model"].(string)
		}
	}
	return model
}
