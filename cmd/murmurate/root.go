package main

import "github.com/spf13/cobra"

// The groups of commands in the help.
const (
	groupRun  = "run"
	groupAsk  = "ask"
	groupTool = "tool"
)

func newRoot(sh *shell) *cobra.Command {
	var version bool
	root := &cobra.Command{
		Use:   "murmurate",
		Short: "A rate limiter that runs as a peer-to-peer cluster",
		Long: `Murmurate limits how often something may happen: API calls per customer, log-in
attempts per address, jobs per tenant. Its nodes find each other, agree on which
of them counts each key, and any of them answers any check.

To try it, start one node and ask it:

  murmurate serve
  curl -i localhost:7380/v1/check -d '{"policy":"default","key":"me"}'

or watch a whole cluster in one process:

  murmurate demo

The manual starts at docs/README.md, and messages refer to its pages by such paths.
The Debian package installs the docs directory in /usr/share/doc/murmurate. It is
also in every release archive, and in the source repository.

The exit code is 0 for success, 1 for an error, 2 for a wrong command line, 3 for a
denied request, 4 for an invalid or unsafe configuration, 5 for a node that is
unreachable or not ready, and 6 for a list of usage that lacks dropped periods.`,
		Example: `  murmurate serve --config murmurate.yaml
  murmurate check user:42 --policy api && echo allowed
  murmurate members`,
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	onlyCommands(root)
	root.RunE = action(func(cmd *cobra.Command, _ []string) error {
		if version {
			return sh.printVersion()
		}
		return cmd.Help()
	})
	root.Flags().BoolVar(&version, "version", false, "print the version of this program")
	root.SetFlagErrorFunc(nearestFlag)
	root.PersistentFlags().VarP(&sh.output, "output", "o", "how to print results: table or json")
	root.AddGroup(
		&cobra.Group{ID: groupRun, Title: "Run nodes:"},
		&cobra.Group{ID: groupAsk, Title: "Ask a running node:"},
		&cobra.Group{ID: groupTool, Title: "Tools:"},
	)
	add := func(group string, commands ...*cobra.Command) {
		for _, c := range commands {
			c.GroupID = group
			acceptUnits(c)
			root.AddCommand(c)
		}
	}
	add(groupRun, newServe(sh), newDemo(sh))
	add(groupAsk, newCheck(sh), newSettle(sh), newPause(sh), newTop(sh), newWhy(sh), newPeek(sh), newQuota(sh), newUsage(sh), newAdjust(sh), newReset(sh), newErase(sh), newPurge(sh), newOverride(sh), newBackup(sh), newRestore(sh), newMembers(sh), newRing(sh), newHealthcheck(sh), newDoctor(sh), newBench(sh))
	add(groupTool, newConfig(sh), newExplain(sh), newReplay(sh), newSuggest(sh), newVersion(sh))
	addTools(root)
	strictHelp(sh, root)
	return root
}
