package main

import (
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
	}
	return nil
}
