package scenario

import (
	"regexp"
	"strings"
)

// everyNode selects all running nodes.
const everyNode = "all"

var (
	numberForm = regexp.MustCompile(`^[1-9][0-9]{0,2}$`)
	nodeForm   = regexp.MustCompile(`^[a-z]{1,8}[1-9][0-9]{0,2}$`)
)

// node consumes a node's name. A bare number such as 2 means n2.
func (in *args) node(what string) string { return in.nodeName(in.argument(what)) }

func (in *args) nodeName(word string) string {
	switch {
	case numberForm.MatchString(word):
		return "n" + word
	case word != "" && !nodeForm.MatchString(word):
		in.errorf("%q is no node: write 2 for n2, or letters and a number such as c1", word)
	}
	return word
}

// nodeList parses a comma-separated list of nodes.
func (in *args) nodeList(text string) []string {
	names := strings.Split(text, ",")
	for i, name := range names {
		names[i] = in.nodeName(name)
	}
	return names
}

// via selects the nodes that take calls in turn: all running nodes, the named ones, or by
// default the first running node.
type via struct {
	all   bool
	names []string
}

func (in *args) via() via {
	switch text := in.option("via", ""); text {
	case everyNode:
		return via{all: true}
	case "":
		return via{}
	default:
		return via{names: in.nodeList(text)}
	}
}
