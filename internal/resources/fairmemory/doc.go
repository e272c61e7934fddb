// Package fairmemory divides bounded memory among groups, so that a flood of keys in one group leaves
// room for the others. A group is a policy, an inline limit or one of Envoy's rules.
package fairmemory
