package suggest

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/murmurate/murmurate/policy"
)

const (
	maxRoutes       = 12 // with the rest, they must fit in a routeSet
	maxDepth        = 6  // segments; longer paths are covered by **
	maxSegmentBytes = 40
	maxNodes        = 50_000
	// A route needs minRouteRequests, and one in minRouteShare of all requests.
	minRouteRequests = 10
	minRouteShare    = 100
	// A directory is split into routes if they cover splitPercent of its requests.
	splitPercent = 80

	anySegment, anySegments = "*", "**"
	restName                = "other"
)

// pathTree counts requests by path, with IDs collapsed. Its size is bounded.
type pathTree struct {
	root  pathNode
	nodes int
}

type pathNode struct {
	children     map[string]*pathNode // by segment in lower case, as policies match
	total, exact int64                // requests at or below this path, and at it
	// spelling is the segment as most requests spell it, by Boyer and Moore's majority vote.
	// Exemptions depend on letter case.
	spelling string
	votes    int64
}

func (t *pathTree) add(path string) {
	if t.nodes > maxNodes { // drop the rarest paths; their parents keep the counts
		for floor := int64(1); t.nodes > maxNodes/2; floor *= 2 {
			t.nodes = t.root.prune(floor)
		}
	}
	node := &t.root
	depth := 0
	node.total++
	if !strings.HasPrefix(path, "/") {
		return // there was no request line, or it was OPTIONS *
	}
	for segment := range strings.SplitSeq(policy.NormalPath(path)[1:], "/") {
		if segment == "" {
			break
		}
		depth++
		if depth > maxDepth || isAsset(segment) {
			return // counted for its directory
		}
		if !isName(segment) {
			segment = anySegment
		}
		node = t.child(node, segment)
		node.total++
	}
	node.exact++
}

func (t *pathTree) child(parent *pathNode, segment string) *pathNode {
	folded := strings.ToLower(segment)
	node := parent.children[folded]
	if node == nil {
		if parent.children == nil {
			parent.children = make(map[string]*pathNode)
		}
		node = new(pathNode)
		parent.children[strings.Clone(folded)] = node
		t.nodes++
	}
	switch {
	case node.spelling == segment:
		node.votes++
	case node.votes == 0:
		node.spelling = strings.Clone(segment)
		node.votes = 1
	default:
		node.votes--
	}
	return node
}

// prune drops the descendants with at most floor requests, and returns how many remain.
func (n *pathNode) prune(floor int64) (nodes int) {
	kept := make(map[string]*pathNode) // deleting would not shrink the map
	for name, child := range n.children {
		if child.total > floor {
			kept[name] = child
			nodes += 1 + child.prune(floor)
		}
	}
	n.children = kept
	return nodes
}

// isName reports whether a segment can stand in a pattern. IDs cannot: numbers, dates, UUIDs,
// hashes and tokens. Nor can text with characters that mean something in a pattern, in YAML
// or on a terminal.
func isName(segment string) bool {
	if len(segment) > maxSegmentBytes || strings.HasPrefix(segment, "..") {
		return false
	}
	letters := 0
	digits := 0
	for _, c := range segment {
		switch {
		case '0' <= c && c <= '9':
			digits++
		case unicode.IsLetter(c):
			letters++
		case !strings.ContainsRune("._~-", c):
			return false
		}
	}
	return letters > 0 && digits < 4 && (digits < 2 || len(segment) < 16)
}

// isAsset reports whether a segment names a file that browsers load with a page.
func isAsset(segment string) bool {
	_, extension, ok := strings.CutLast(segment, ".")
	return ok && slices.Contains(assetTypes, strings.ToLower(extension))
}

var assetTypes = strings.Fields("avif css eot gif ico jpeg jpg js map mjs otf png svg ttf webp woff woff2")

// pattern is the segments of a path pattern.
type pattern []string

// candidate is a possible route.
type candidate struct {
	pattern  pattern
	requests int64
}

// routes returns the busiest routes. Where two overlap, the more specific one is first.
func (t *pathTree) routes() (routes []pattern) {
	candidates := t.split(&t.root, nil)
	for len(candidates) > maxRoutes {
		least := 0
		for i, c := range candidates {
			if c.requests < candidates[least].requests {
				least = i
			}
		}
		candidates = slices.Delete(candidates, least, least+1)
	}
	for _, c := range candidates {
		routes = append(routes, c.pattern)
	}
	return routes
}

// split returns the candidates at and below n.
func (t *pathTree) split(n *pathNode, path pattern) (found []candidate) {
	least := max(minRouteRequests, t.root.total/minRouteShare)
	covered := int64(0)
	if n.exact >= least {
		found = append(found, candidate{path, n.exact})
		covered = n.exact
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(n.children))) { // * is last
		if child := n.children[name]; child.total >= least {
			found = append(found, t.split(child, append(slices.Clip(path), child.spelling))...)
			covered += child.total
		}
	}
	// A prefix of most requests, such as /api, says too little to be a route.
	dominant := 2*n.total > t.root.total && len(found) > 0
	if len(path) == 0 || dominant || 100*covered >= splitPercent*n.total {
		return found
	}
	return []candidate{{append(slices.Clip(path), anySegments), n.total}}
}

// overlaps reports whether some path matches both patterns.
func (p pattern) overlaps(q pattern) bool {
	switch {
	case len(p) > 0 && p[0] == anySegments, len(q) > 0 && q[0] == anySegments:
		return true
	case len(p) == 0 || len(q) == 0:
		return len(p) == len(q)
	}
	return (p[0] == anySegment || q[0] == anySegment || strings.EqualFold(p[0], q[0])) && p[1:].overlaps(q[1:])
}

// String returns the pattern in ASCII.
func (p pattern) String() string {
	return strings.NewReplacer("%2F", "/", "%2A", "*").Replace(url.PathEscape("/" + strings.Join(p, "/")))
}

// name returns a valid policy name that describes p and is not taken, and takes it.
func (p pattern) name(taken map[string]bool) string {
	text := strings.NewReplacer(anySegments, "", anySegment, "id").Replace(strings.ToLower(strings.Join(p, "/")))
	words := strings.FieldsFunc(text, func(c rune) bool { return c > unicode.MaxASCII || strings.ContainsRune("/._~-", c) })
	switch {
	case len(p) == 0:
		words = []string{"root"}
	case len(words) == 0 || !policy.ValidName(words[0]):
		words = slices.Insert(words, 0, "route")
	}
	base := strings.Join(words, "-")
	base = base[:min(len(base), 50)]
	name := base
	for i := 2; taken[name]; i++ {
		name = fmt.Sprintf("%s-%d", base, i)
	}
	taken[name] = true
	return name
}

// routePolicies returns a policy for each route, and a last one for all other paths. Each
// exempts the earlier routes that it would match too.
func routePolicies(routes []pattern) []Policy {
	var policies []Policy
	taken := map[string]bool{restName: true, policy.InlineName: true}
	routes = append(slices.Clip(routes), pattern{anySegments})
	for i, route := range routes {
		p := Policy{Name: restName}
		if i < len(routes)-1 {
			p = Policy{Name: route.name(taken), Path: route.String()}
		}
		for _, earlier := range routes[:i] {
			if earlier.overlaps(route) {
				p.Exempt = append(p.Exempt, earlier.String())
			}
		}
		slices.Sort(p.Exempt)
		policies = append(policies, p)
	}
	slices.SortFunc(policies[:len(policies)-1], func(a, b Policy) int { return cmp.Compare(a.Path, b.Path) })
	return policies
}
