package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/policy"
)

// ListUsage returns one page of what the keys of a policy have used of its durable limits, in the whole
// cluster. To get the next page from any node, repeat q with the page's NextCursor.
//
// Before you bill, check the last page's CompleteSince: it is set if the list lacks periods that have been dropped.
//
// An invalid query is a policy.ErrInput. If the counts of some keys cannot be read, it retries for
// ten seconds and then fails; it never leaves them out. The same page can then be asked for again.
func (n *Node) ListUsage(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
	q.Key = plaintext.PastedKey(q.Key)
	return n.impl().ListUsage(ctx, q)
}

// Erase resets t, and deletes its stored key, its denials and its usage of all periods. found is false if there
// was nothing to delete. It keeps overrides. After an error other than policy.ErrInput, call it again.
// docs/reference/privacy.md says when the key leaves the nodes' files.
func (n *Node) Erase(ctx context.Context, t policy.Target) (found bool, err error) {
	return n.impl().Erase(ctx, meant(ctx, t))
}
