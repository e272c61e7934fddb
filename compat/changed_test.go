package compat

// changedFacts maps each recorded fact that was changed on purpose to the fact that must hold instead.
// Each entry needs a comment with the reason, and a row on the upgrade page.
var changedFacts = map[string]string{}
