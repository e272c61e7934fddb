package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/config"
)

const envConfig = "MURMURATE_CONFIG"

// sourceFlags adds the flags of a command that reads a configuration.
func sourceFlags(cmd *cobra.Command, s *config.Source) {
	cmd.Flags().StringVar(&s.File, "config", "", "read the configuration from `FILE` (YAML, JSON or TOML)"+orVariable(envConfig))
	cmd.Flags().BoolVar(&s.ExpandEnv, "expand-env", false, "replace ${VAR} and ${VAR:-default} in configuration files with environment variables")
}

// completeSource adds the environment to s and chooses its file: the argument or
// --config, or else MURMURATE_CONFIG.
func (sh *shell) completeSource(cmd *cobra.Command, s *config.Source, args []string) error {
	s.Env = sh.env
	switch {
	case len(args) > 0 && s.File != "":
		return usagef("both FILE and --config were given: give one of them")
	case len(args) > 0:
		s.File = args[0]
	case !cmd.Flags().Changed("config"):
		s.File = sh.getenv(envConfig)
		if s.File == "" {
			sh.warnOfUnusedFile()
		}
	}
	return nil
}

// usualFiles are the names that users expect a configuration to be found under.
var usualFiles = []string{"murmurate.yaml", "murmurate.yml", "murmurate.json", "murmurate.toml"}

// warnOfUnusedFile says how to use a configuration in the current directory. The file is not read
// by itself, because that would change the policies of nodes that run without it today.
func (sh *shell) warnOfUnusedFile() {
	for _, name := range usualFiles {
		// An empty file may be where the shell is sending this command's output.
		if info, err := os.Stat(name); err != nil || info.IsDir() || info.Size() == 0 {
			continue
		}
		_, _ = fmt.Fprintf(sh.stderr, "warning: %s is in the current directory, but is not used: to use it, add --config %[1]s or set %[2]s=%[1]s\n",
			name, envConfig)
		return
	}
}
