package policy

import (
	"fmt"
)

// Unread returns the ErrInput for a policy that a node has not found, but that members whose policies
// it could not read may have. It returns nil if there are no such members.
func Unread(name string, members []MissingMember) error {
	if len(members) == 0 {
		return nil
	}
	m := members[0]
	detail := fmt.Sprintf("this node lacks the policy %q, and cannot read the policies of %s (%s): ask that member", name, m.Member, m.Reason)
	return &InputError{Field: "policy", Detail: detail, Unknown: true}
}
