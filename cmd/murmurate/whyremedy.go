package main

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/policy"
)

// remedy writes the command that lets a denied key in.
type remedy struct {
	key       string // empty if a request was described
	nodeFlags []string
}

// nodeFlags returns the flags with which another command reaches the same node as cmd.
func nodeFlags(cmd *cobra.Command) (words []string) {
	for _, name := range []string{"server", "token-file"} {
		if f := cmd.Flags().Lookup(name); f.Changed {
			words = append(words, "--"+name, f.Value.String())
		}
	}
	return words
}

func (r remedy) text(w *strings.Builder, policies []keyStatus) {
	var own, shared, unexplained []string
	for i := range policies {
		switch s := &policies[i]; {
		case !s.mayDeny():
			if len(s.Overrides) == 0 && len(s.Denials) > 0 && s.Denials[0].Reason == "blocked" {
				unexplained = append(unexplained, r.exempt(s))
			}
		case s.Shared:
			shared = append(shared, r.commands(s)...)
		default:
			own = append(own, r.commands(s)...)
		}
	}
	// A key does not show its address, so its network's block looks like one that was removed.
	if len(unexplained) > 0 {
		w.WriteString("\nIf this user is still blocked, an override for their network does that. To exempt them:\n  " + strings.Join(unexplained, " && ") + "\n")
	}
	// A shared counter may have nothing to do with this user's requests, so its command stands apart.
	if len(shared) > 0 {
		w.WriteString("\nTo let in all clients that share a counter:\n  " + strings.Join(shared, " && ") + "\n")
	}
	if len(own) > 0 {
		w.WriteString("\nTo let this user in:\n  " + strings.Join(own, " && ") + "\n")
	}
}

// mayDeny reports whether the policy denies the key now. Without a verdict, it goes by the other evidence.
func (s *keyStatus) mayDeny() bool {
	c := s.Counters
	if c == nil {
		return s.blocked()
	}
	usedUp := slices.ContainsFunc(c.InUse, func(l conditionalLimit) bool { return l.Remaining == 0 })
	return !c.Allowed || (usedUp && !c.Shadow && len(s.Denials) > 0)
}

func (s *keyStatus) blocked() bool {
	if s.Counters == nil {
		return len(s.Overrides) > 0 && s.Overrides[0].Blocked
	}
	return s.Counters.blocked()
}

// keyIn returns how a command must give the key for one policy.
func (r remedy) keyIn(s *keyStatus) string {
	key := r.key
	canBeTyped := key != "" && key == printable(key) && !strings.HasPrefix(key, "-")
	address, _ := netip.ParseAddr(key)
	isAmbiguous := address.IsValid() && !strings.HasPrefix(s.Policy, policy.InlinePrefix) // the policy may take it for a header's value
	if !canBeTyped || isAmbiguous || s.Shared {
		return s.Fingerprint
	}
	return key
}

func (r remedy) exempt(s *keyStatus) string {
	return r.command("override", "set", r.keyIn(s), "--policy", s.Policy, "--unlimited", "--layer", "--expires", "1h")
}

// commands returns those that let the key into one policy.
func (r remedy) commands(s *keyStatus) []string {
	reset := r.command("reset", r.keyIn(s), "--policy", s.Policy)
	exempt := r.exempt(s)

	if !s.blocked() {
		// A reset would delete usage that may be billed, and does not help against a limit of 0.
		if s.Durable || s.Counters.Limit == 0 {
			return []string{exempt}
		}
		return []string{reset}
	}

	blocks := slices.DeleteFunc(slices.Clone(s.Overrides), func(o overrideStatus) bool { return !o.Blocked })
	if len(blocks) != 1 || blocks[0].Configured || blocks[0].Network != "" {
		return []string{exempt} // the block cannot be removed, or not for this key alone
	}
	unblock := []string{"override", "rm", blocks[0].Fingerprint, "--policy", s.Policy}
	if blocks[0].Layer {
		unblock = append(unblock, "--layer")
	}
	commands := []string{r.command(unblock...)}
	if s.Counters != nil && !s.Counters.notFound() && !s.Durable {
		commands = append(commands, reset) // the block hides whether the counter is used up
	}
	return commands
}

// command returns a command line for a POSIX shell.
func (r remedy) command(args ...string) string {
	words := slices.Concat([]string{"murmurate"}, args, r.nodeFlags)
	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

// plainWord matches what needs no quotes. zsh expands a leading "=".
var plainWord = regexp.MustCompile(`^[\w./:-][\w./:@=,+-]*$`)
