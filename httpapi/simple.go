package httpapi

// simpleDepth is how deep simple texts nest: a batch, its checks, one of them, its attributes.
const simpleDepth = 4

// simple reports whether data is JSON as checks usually are: without escapes, empty objects or
// arrays, and numbers other than natural ones. It takes a fraction of the time of json.Valid,
// which has the last word on all else. That saves a node 5% of its CPU time in batches.
func simple(data []byte) bool {
	r := reader{data: data}
	return r.simpleValue(simpleDepth) && r.next() == 0 && r.pos == len(data)
}

func (r *reader) simpleValue(depth int) bool {
	switch r.next() {
	case '"':
		return r.simpleString()
	case '{':
		return depth > 0 && r.simpleItems('}', depth-1)
	case '[':
		return depth > 0 && r.simpleItems(']', depth-1)
	}
	word := r.literal()
	for _, c := range word {
		if c < '0' || c > '9' {
			return string(word) == "true" || string(word) == "false" || string(word) == "null"
		}
	}
	return len(word) == 1 || len(word) > 1 && word[0] != '0'
}

// simpleItems steps over the object or array that begins here, and ends in end.
func (r *reader) simpleItems(end byte, depth int) bool {
	for r.pos++; ; {
		named := end == ']' || r.next() == '"' && r.simpleString() && r.skip(':')
		if !named || !r.simpleValue(depth) {
			return false
		}
		if !r.skip(',') {
			return r.skip(end)
		}
	}
}

// simpleString steps over the string that begins here.
func (r *reader) simpleString() bool {
	for i, c := range r.data[r.pos+1:] {
		if c == '"' || c == '\\' || c < ' ' {
			r.pos += i + 2
			return c == '"'
		}
	}
	return false
}

// skip steps over c, if that follows.
func (r *reader) skip(c byte) bool {
	if r.next() != c {
		return false
	}
	r.pos++
	return true
}
