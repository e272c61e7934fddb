// Package tentativeroom says when a counter is far enough from its limit for a tentative charge.
// The owner enforces the rule, and a router uses it to predict the owner's answer.
package tentativeroom
