package config

import (
	"slices"

	"github.com/murmurate/murmurate/config/syntax"
)

// A match may be written with a list under host, path or cidr, and with regex in place of a
// field's value. policy.Match has separate settings for those, because its
// fields hold one string each.
var (
	plurals    = map[string]string{"host": "hosts", "path": "paths", "cidr": "cidrs"}
	regexLists = map[string]string{"header": "header_regex", "query": "query_regex", "attribute": "attribute_regex"}
)

// isMatch reports whether s has the settings of a policy.Match.
func (s *schema) isMatch() bool { return s.fields["path_regex"] != nil }

// expandShorthand renames the entries of a match to the settings that hold them. It does not
// write to the old entries, which YAML aliases may share.
func expandShorthand(n *syntax.Node, s *schema) {
	var entries []syntax.Node
	for _, entry := range n.Children {
		if plural, ok := plurals[entry.Key]; ok && (entry.Kind == syntax.List || s.fields[entry.Key] == nil) {
			entry.Key = plural
		}
		if name, ok := regexLists[entry.Key]; ok {
			fields := entry.Children
			if entry.Kind != syntax.List {
				fields = []syntax.Node{entry}
			}
			if slices.ContainsFunc(fields, hasRegex) {
				regexes := syntax.Node{Kind: syntax.List, Key: name, Line: entry.Line}
				regexes.Children = slices.DeleteFunc(slices.Clone(fields), func(f syntax.Node) bool { return !hasRegex(f) })
				entries = append(entries, regexes)
				entry.Kind = syntax.List
				entry.Children = slices.DeleteFunc(slices.Clone(fields), hasRegex)
				if len(entry.Children) == 0 {
					continue
				}
			}
		}
		entries = append(entries, entry)
	}
	n.Children = entries
}

func hasRegex(field syntax.Node) bool {
	return field.Kind == syntax.Map && field.Get("regex") != nil
}

// allowShorthand adds the same forms to the JSON Schema of a match.
func allowShorthand(j *jsonSchema) {
	for name, plural := range plurals {
		if one := j.Properties[name]; one == nil {
			j.Properties[name] = j.Properties[plural]
		} else {
			list := j.Properties[plural]
			one.Items = list.Items
			one.AnyOf = append(one.AnyOf, list.AnyOf[0])
		}
	}
	for name, regexes := range regexLists {
		list := j.Properties[name]
		*list.Items = jsonSchema{AnyOf: []*jsonSchema{new(*list.Items), j.Properties[regexes].Items}}
	}
}
