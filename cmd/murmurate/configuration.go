package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/server"
)

func newConfig(sh *shell) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "config",
		Short:   "Validate, compare or print a configuration, or print its schema or identity key",
		Example: "  murmurate config validate murmurate.yaml\n  murmurate config diff murmurate.yaml\n  murmurate config print murmurate.yaml",
	}
	onlyCommands(cmd)
	cmd.AddCommand(newConfigValidate(sh), newConfigDiff(sh), newConfigPrint(sh), newConfigSchema(sh), newConfigIdentityKey(sh))
	return cmd
}

func newConfigValidate(sh *shell) *cobra.Command {
	var (
		source     config.Source
		strict     bool
		domainsDir string
	)
	cmd := &cobra.Command{
		Use:   "validate [FILE]",
		Short: "Check a configuration for errors",
		Long: `Validate reads FILE, the files in its policies_dir and grpc.domains_dir, and the
environment as serve would. It prints the first 50 errors, each with its file and line,
and exits with code 4 if there are any. FILE may be /dev/stdin and defaults to
MURMURATE_CONFIG. With neither, only the environment and --domains-dir are checked.

Settings that are valid but probably mistakes, such as an expired certificate,
cause warnings on standard error. With --strict they also cause exit code 4.
A note only explains a setting, and never changes the exit code.

Validate also warns of settings that are unsafe in production, such as an open port
without tokens. These warnings never change the exit code, even with --strict.
"murmurate doctor" applies the same rules, and more, to a running cluster.`,
		Example: `  murmurate config validate murmurate.yaml
  murmurate config validate --strict murmurate.yaml
  murmurate config validate --domains-dir ratelimit/config
  murmurate config validate murmurate.yaml -o json`,
		Args: cobra.MaximumNArgs(1),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			if err := sh.completeSource(cmd, &source, args); err != nil {
				return err
			}
			if cmd.Flags().Changed(domainsDirFlag) {
				if domainsDir == "" {
					return usagef("--domains-dir is empty: name a directory")
				}
				source.Flags = map[string]any{domainsDirSetting: domainsDir}
			}
			return sh.validate(source, strict)
		}),
	}
	sourceFlags(cmd, &source)
	cmd.Flags().BoolVar(&strict, "strict", false, "fail if there are warnings about probable mistakes")
	cmd.Flags().StringVar(&domainsDir, domainsDirFlag, "", "check the Envoy rule files in `DIR`, in place of grpc.domains_dir")
	return cmd
}

// validate reports on a configuration, and returns its errors. If strict is
// set, warnings make it invalid too.
func (sh *shell) validate(source config.Source, strict bool) error {
	watch := config.NewWatch(source)
	cfg, err := watch.Load()
	pointToDomainsDir(err, source.File)
	pointToDataDir(err)
	v := validation{File: source.File, Faults: []config.Fault{}}
	if err == nil && cfg.GRPC.DomainsDir != "" {
		v.Envoy, err = validateRules(cfg)
	}
	if faults, ok := errors.AsType[*config.Faults](err); ok && sh.output == formatJSON {
		v.Faults, v.OmittedFaults = firstFaults(faults.List)
		if err := sh.print(v); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	warnings := slices.Concat(cfg.CertificateWarnings(time.Now()), cfg.Warnings())
	if v.Envoy != nil {
		// With the flag, the rules are checked by themselves, so grpc.listen need not be set.
		warnings = slices.DeleteFunc(warnings, func(w config.Fault) bool { return w.Var == "--"+domainsDirFlag })
		warnings = append(warnings, v.Envoy.warnings...)
	}
	if sh.output != formatJSON {
		sh.warn(warnings)
		sh.printFaults("warning: unsafe in production:", watch.Unsafe())
		sh.printFaults("note:", watch.Notes())
	}
	v.Valid = true
	v.Policies = len(cfg.Policies)
	v.BuiltIn = cfg.BuiltIn()
	v.Unsafe = watch.Unsafe()
	v.Notes = watch.Notes()
	v.Warnings, v.OmittedWarnings = firstFaults(warnings)
	if !strict || len(warnings) == 0 {
		return sh.print(v)
	}
	v.Valid = false
	if sh.output == formatJSON {
		if err := sh.print(v); err != nil {
			return err
		}
	}
	return strictFailure(source.File, len(warnings))
}

// pointToDomainsDir adds advice to the errors that Envoy's rule files cause when they are given
// as the configuration.
func pointToDomainsDir(err error, file string) {
	faults, ok := errors.AsType[*config.Faults](err)
	if !ok {
		return
	}
	info, err := os.Stat(file)
	for i := range faults.List {
		if f := &faults.List[i]; f.Path == "domain" || (err == nil && info.IsDir()) {
			f.Detail += "; to check Envoy's rule files, pass their directory with --domains-dir"
		}
	}
}

// pointToDataDir adds advice to the errors of limits that need a data directory. The file may be
// fine for a node that gets its directory from a flag, which only serve has.
func pointToDataDir(err error) {
	faults, ok := errors.AsType[*config.Faults](err)
	if !ok {
		return
	}
	for i := range faults.List {
		if f := &faults.List[i]; strings.Contains(f.Detail, "needs node.data_dir") {
			f.Detail += "; if you run serve with --data-dir DIR, set MURMURATE_NODE_DATA_DIR=DIR for this command"
		}
	}
}

// ruleFiles describes valid rule files.
type ruleFiles struct {
	Dir      string `json:"domains_dir"`
	Domains  int    `json:"domains"`
	Rules    int    `json:"rules"`
	warnings []config.Fault
}

// validateRules loads grpc.domains_dir as serve does.
func validateRules(cfg *config.Config) (*ruleFiles, error) {
	service, err := server.OpenListener(server.GRPCListener, cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	r := service.(server.RuleService).Rules()
	return &ruleFiles{cfg.GRPC.DomainsDir, r.Domains, r.Rules, r.Warnings}, nil
}

// strictFailure is the error of a configuration that has only warnings.
func strictFailure(file string, warnings int) error {
	noun := "warnings"
	if warnings == 1 {
		noun = "warning"
	}
	return &config.Faults{List: []config.Fault{{File: file, Detail: fmt.Sprintf("%d %s, and --strict allows none", warnings, noun)}}}
}

// firstFaults returns as many errors or warnings as config.Faults prints.
func firstFaults(all []config.Fault) (first []config.Fault, omitted int) {
	n := min(len(all), 50)
	return all[:n], len(all) - n
}

// warn prints warnings to standard error.
func (sh *shell) warn(warnings []config.Fault) {
	first, omitted := firstFaults(warnings)
	for _, w := range first {
		_, _ = fmt.Fprintln(sh.stderr, "warning:", plaintext.Escape(fmt.Sprint(w)))
	}
	if omitted > 0 {
		_, _ = fmt.Fprintf(sh.stderr, "... and %d more (%d warnings in total)\n", omitted, len(warnings))
	}
}

// printFaults prints each of faults to standard error, after a label.
func (sh *shell) printFaults(label string, faults []config.Fault) {
	for _, f := range faults {
		_, _ = fmt.Fprintln(sh.stderr, label, plaintext.Escape(f.String()))
	}
}

// validation is what is to be said of a configuration.
type validation struct {
	File     string         `json:"file"`
	Valid    bool           `json:"valid"`
	Policies int            `json:"policies"`
	BuiltIn  bool           `json:"built_in,omitempty"`
	Envoy    *ruleFiles     `json:"envoy,omitempty"`
	Faults   []config.Fault `json:"faults"`
	Warnings []config.Fault `json:"warnings,omitempty"`
	Unsafe   []config.Fault `json:"unsafe,omitempty"`
	Notes    []config.Fault `json:"notes,omitempty"`

	OmittedFaults   int `json:"omitted_faults,omitempty"`
	OmittedWarnings int `json:"omitted_warnings,omitempty"`
}

func (v validation) text(w *strings.Builder) {
	name := cmp.Or(v.File, "environment")
	if v.BuiltIn {
		fmt.Fprintf(w, "%s: ok, no policies: the built-in default policy applies\n", name)
	} else {
		fmt.Fprintf(w, "%s: ok, %s\n", name, counted(v.Policies, "policy", "policies"))
	}
	if r := v.Envoy; r != nil {
		fmt.Fprintf(w, "%s: ok, %s, %s\n", printable(r.Dir), counted(r.Domains, "domain", "domains"), counted(r.Rules, "rule", "rules"))
	}
}

func counted(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

func newConfigPrint(sh *shell) *cobra.Command {
	var source config.Source
	cmd := &cobra.Command{
		Use:   "print [FILE]",
		Short: "Print the effective configuration, with secrets hidden",
		Long: `Print writes the configuration that serve would use, as YAML. It combines FILE,
the files in its policies_dir, the environment and the defaults. FILE defaults to
MURMURATE_CONFIG.

It hides the secrets of the cluster and the webhooks, the tokens, the keys of overrides,
the header, query and attribute values of exemptions, and match values with names such
as X-Api-Key. The output is a valid file once you restore the hidden values.`,
		Example: `  murmurate config print
  murmurate config print murmurate.yaml`,
		Args: cobra.MaximumNArgs(1),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			if err := sh.completeSource(cmd, &source, args); err != nil {
				return err
			}
			limitMemory() // the default of limiter.max_keys follows it
			cfg, err := config.Load(source)
			if err != nil {
				return err
			}
			sh.warn(cfg.Warnings())
			return sh.print(inForce{cfg})
		}),
	}
	sourceFlags(cmd, &source)
	return cmd
}

// inForce is a configuration to look at.
type inForce struct{ *config.Config }

func (c inForce) text(w *strings.Builder) {
	var document strings.Builder
	_ = c.Print(&document) // memory takes all
	w.WriteString(quoteYAML(document.String()))
}

func newConfigSchema(sh *shell) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of a configuration",
		Long: `Schema prints the JSON Schema (draft 2020-12) of a configuration file. Editors
use it to complete, describe and check settings. For a YAML language server,
put this on the first line of the file:

  # yaml-language-server: $schema=./config.schema.json`,
		Example: "  murmurate config schema >config.schema.json",
		Args:    arguments(),
		RunE: action(func(*cobra.Command, []string) error {
			schema, err := config.JSONSchema()
			if err != nil {
				return err
			}
			_, err = sh.stdout.Write(schema)
			return err
		}),
	}
}
