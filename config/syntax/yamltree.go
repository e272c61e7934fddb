package syntax

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

const (
	// A file may expand to one value for each of its bytes, plus extraValues. Without a bound, nested
	// aliases could expand a small file until it fills the memory.
	// A scalar counts once more for every bytesPerValue of its length.
	extraValues   = 200_000
	bytesPerValue = 64
	maxDepth      = 100
)

var standardTags = []string{"!!str", "!!int", "!!float", "!!bool", "!!null", "!!seq", "!!map", "!!merge"}

// converter turns the library's tree into Nodes and resolves aliases and merges.
// It takes that tree apart as it goes.
type converter struct {
	parser      *parser
	anchors     map[*yaml.Node]subtree
	values      int // converted so far, counting each alias in full
	maxValues   int
	batches     map[int]subtree // by the line of their marker
	linesBefore int             // in the file, if the tree is a batch
	masked      bool            // scalars contain openBrace and closeBrace
	hasMerged   bool            // some map has the key <<
}

// subtree is a converted node and the number of values in it.
type subtree struct {
	node   Node
	values int
}

func (p *parser) newConverter(fileSize int) *converter {
	return &converter{parser: p, anchors: make(map[*yaml.Node]subtree), maxValues: fileSize + extraValues}
}

func (c *converter) convert(y *yaml.Node, depth int) (n Node, err *Error) {
	before := c.values
	c.values += 1 + len(y.Value)/bytesPerValue
	switch {
	case depth > maxDepth:
		err = errorf(y.Line, "values are nested more than %d levels deep", maxDepth)
	case y.Style&yaml.TaggedStyle != 0 && !slices.Contains(standardTags, y.Tag):
		err = errorf(y.Line, "this YAML tag is not supported: remove it, or quote a value that begins with !")
	case y.Kind == yaml.AliasNode:
		n, err = c.alias(y)
	case y.Kind == yaml.MappingNode:
		n, err = c.mapping(y, depth+1)
	case y.Kind == yaml.SequenceNode:
		n, err = c.sequence(y, depth+1)
	case y.Tag != "!!null":
		n = (Node{Kind: Text, Value: y.Value})
		if c.masked {
			n.Value = restoreBraces.Replace(n.Value)
		}
	}
	n.Line = int32(c.linesBefore + y.Line)
	if y.Anchor != "" {
		n.Anchored = true
		c.anchors[y] = subtree{n, c.values - before}
	}
	return n, err
}

func (c *converter) alias(y *yaml.Node) (Node, *Error) {
	a, complete := c.anchors[y.Alias]
	if !complete {
		return Node{}, errorf(y.Line, "the alias *%.80s is inside its own anchor: write the value out", y.Value)
	}
	c.values += a.values
	if c.values > c.maxValues {
		return Node{}, errorf(y.Line, "aliases expand this file to more than %d values: use fewer or smaller aliases", c.maxValues)
	}
	a.node.Anchored = false
	return a.node, nil
}

func (c *converter) sequence(y *yaml.Node, depth int) (Node, *Error) {
	length := len(y.Content) + c.batchedElements(y)
	if err := c.parser.needRoom(y.Line, length); err != nil {
		return Node{}, err
	}
	n := Node{Kind: List, Children: make([]Node, 0, length)}
	for i := range y.Content {
		if items, ok := c.takeBatch(y, y.Content[i]); ok {
			n.Children = append(n.Children, items...)
			continue
		}
		element, err := c.convert(y.Content[i], depth)
		if err != nil {
			return n, err
		}
		n.Children = append(n.Children, element)
		y.Content[i] = nil
		n.Anchored = n.Anchored || element.Anchored
	}
	return n, nil
}

func (c *converter) mapping(y *yaml.Node, depth int) (Node, *Error) {
	length := len(y.Content)/2 + c.batchedElements(y)
	if err := c.parser.needRoom(y.Line, length); err != nil {
		return Node{}, err
	}
	n := Node{Kind: Map, Children: make([]Node, 0, length)}
	var merged []Node
	for i := 0; i+1 < len(y.Content); i += 2 {
		if entries, ok := c.takeBatch(y, y.Content[i]); ok {
			n.Children = append(n.Children, entries...)
			continue
		}
		key, err := c.convert(y.Content[i], depth)
		if err != nil {
			return n, err
		}
		value, err := c.convert(y.Content[i+1], depth)
		value.Key = key.Value
		value.Line = key.Line
		switch {
		case err != nil:
			return n, err
		case key.Kind == List || key.Kind == Map:
			return n, errorf(int(key.Line), "expected the name of a setting, got a list or map; quote a value that begins with {{")
		case y.Content[i].Tag != "!!merge":
			n.Children = append(n.Children, value)
		case value.Kind == List:
			merged = append(merged, value.Children...)
		default:
			merged = append(merged, value)
		}
		n.Anchored = n.Anchored || value.Anchored
		y.Content[i] = nil
		y.Content[i+1] = nil
	}
	c.hasMerged = c.hasMerged || len(merged) > 0
	return c.merge(n, merged)
}

// merge adds to n the entries of sources that it lacks. Earlier sources win.
func (c *converter) merge(n Node, sources []Node) (Node, *Error) {
	if len(sources) == 0 {
		return n, nil
	}
	present := make(map[string]bool)
	noted := 0
	for _, source := range sources {
		if source.Kind != Map {
			return n, errorf(int(source.Line), "<< merges a map or a list of maps: write <<: *name or <<: [*a, *b]")
		}
		// The entries are copied, into a slice that grows, and their keys are noted.
		if err := c.parser.needRoom(int(source.Line), 3*(len(n.Children)+len(source.Children))); err != nil {
			return n, err
		}
		// A key that one source repeats is added twice, for the caller to report.
		for ; noted < len(n.Children); noted++ {
			present[n.Children[noted].Key] = true
		}
		for _, entry := range source.Children {
			if !present[entry.Key] {
				n.Children = append(n.Children, entry)
			}
		}
	}
	return n, nil
}
