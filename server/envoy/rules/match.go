package rules

import "encoding/binary"

// Entry is an entry of a request's descriptor. Envoy's generated type implements it.
type Entry interface {
	GetKey() string
	GetValue() string
}

// Match returns the rule for a descriptor, and dst with the name of its counter appended.
// If the descriptor has no limit, it returns nil and dst at its old length. It does not
// allocate if dst has room for the name.
//
// Names are binary, and none is a prefix of another. They leave out the unit and the
// amount, so the caller appends what tells windows apart.
func Match[E Entry](d *Domain, entries []E, dst []byte) (*Rule, []byte) {
	start := len(dst)
	dst = appendHead(dst, d, len(entries))
	n := &d.root
	for _, entry := range entries {
		key := entry.GetKey()
		value := entry.GetValue()
		end := len(dst)
		dst = append(append(append(dst, key...), '_'), value...) // scratch space
		n = n.child(key, dst[end:])
		if n == nil {
			return nil, dst[:start]
		}
		if n.shared != "" {
			value = n.shared
		}
		dst = appendText(appendText(dst[:end], key), value)
	}
	if n.rule == nil {
		return nil, dst[:start]
	}
	return n.rule, dst
}

// AppendKey appends the name of the counter for a descriptor that brings its own limit.
// It is the name that [Match] gives, except that share_threshold does not apply.
func AppendKey[E Entry](d *Domain, entries []E, dst []byte) []byte {
	dst = appendHead(dst, d, len(entries))
	for _, entry := range entries {
		dst = appendText(appendText(dst, entry.GetKey()), entry.GetValue())
	}
	return dst
}

// appendHead and appendText define the names of counters. All nodes of a cluster must
// agree on them, also across versions.
func appendHead(dst []byte, d *Domain, entries int) []byte {
	return binary.AppendUvarint(appendText(dst, d.name), uint64(entries))
}

func appendText(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// node is a descriptor in the configuration, or the root of a domain.
type node struct {
	// group is a hash of the domain and of the path to this node.
	group uint32
	// children are found by composite key: "key_value", or "key" if there is no value.
	children  map[string]*node
	wildcards *wildcards // nil if no child has a *
	rule      *Rule
	// order rises with the descriptor's position in the configuration.
	order int
	// shared replaces the request's value in the counter's name, for share_threshold.
	shared string
}

// child returns the node that an entry leads to, or nil.
func (n *node) child(key string, composite []byte) *node {
	if exact := n.children[string(composite)]; exact != nil {
		return exact
	}
	if n.wildcards != nil {
		if first := n.wildcards.match(composite); first != nil {
			return first
		}
	}
	return n.children[key]
}
