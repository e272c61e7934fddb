package dashboard

const (
	// defaultSelected is the length of the first page of the Policies view.
	defaultSelected = 20
	// MaxSelected is the most names that a Selection may have.
	MaxSelected = 100
)

// Selection names the policies and one-line limits whose series a reader wants. A series takes a few
// kilobytes, and a configuration can have thousands of policies.
type Selection []string

// among returns the names that s selects in list. Nil selects the first page.
func (s *Selection) among(list []Policy) map[string]bool {
	selected := make(map[string]bool)
	if s == nil {
		for i := range min(len(list), defaultSelected) {
			selected[list[i].Name] = true
		}
		return selected
	}
	for _, name := range *s {
		selected[name] = true
	}
	return selected
}
