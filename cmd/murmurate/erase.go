package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/spf13/cobra"
)

func newErase(sh *shell) *cobra.Command {
	var (
		node  client
		flags targetFlags
	)
	cmd := &cobra.Command{
		Use:   "erase (KEY | request flags)",
		Short: "Delete KEY with its usage history",
		Long: `Erase resets the counters of KEY in one policy, and deletes its stored text, its
past periods and its denials. That cannot be undone, so bill the usage first.
Backups that you have already made still hold the key. The command says so if there
was nothing to erase; the exit code is 0 then too.

Overrides of the key stay, and so do its counters in other policies. For a one-line
limit, give --policy inline:NAME.

` + targetHelp + `

It needs an admin token, unless the node listens on loopback and has no tokens.`,
		Example: `  murmurate erase acme --policy plan
  murmurate erase --policy plan --attr customer=acme --token-file admin.token`,
		RunE: action(func(cmd *cobra.Command, args []string) error {
			t, err := flags.keyedTarget(cmd, args, &node)
			if err != nil {
				return err
			}
			a, err := node.do(cmd.Context(), http.MethodPost, "/v1/erase", t)
			if err != nil {
				return err
			}
			done := erased{Policy: t.Policy}
			if json.Unmarshal(a.body, &done) != nil || done.Found == nil {
				return errors.New("the answer does not confirm the erasure")
			}
			return sh.print(done)
		}),
	}
	node.flags(sh, cmd)
	flags.add(cmd, impliedPolicyUsage)
	return cmd
}

// erased is what erase prints.
type erased struct {
	Policy string `json:"policy"`
	Found  *bool  `json:"found"`
	Hint   string `json:"hint,omitempty"`
}

func (e erased) text(w *strings.Builder) {
	if *e.Found {
		w.WriteString("erased: the key and its history (policy " + e.Policy + ")\n")
		return
	}
	w.WriteString("nothing was stored for this key (policy " + e.Policy + ")\n")
	if e.Hint != "" {
		w.WriteString(e.Hint + "\n")
	}
}
