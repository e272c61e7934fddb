package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/cli/replay"
	"github.com/murmurate/murmurate/internal/cli/suggest"
)

// maxKeysListed bounds the keys that an error proposes. Clients choose header names.
const maxKeysListed = 20

func newSuggest(sh *shell) *cobra.Command {
	var (
		options         suggest.Options
		spare, headroom string
		source          config.Source
		logs            logFlags
	)
	cmd := &cobra.Command{
		Use:   "suggest [LOG...]",
		Short: "Derive a rate and a burst from access logs",
		Long: `Suggest finds the tightest token bucket that would have denied nothing to a given
percentage of the clients in your access logs, adds headroom, and prints it as a
configuration. Comments give the percentiles of the clients' use, and what the
limit would have denied.

` + logHelp + `

Of --config, only the settings that find a client's address are used, such as
http.trusted_proxies. They are copied to the output.`,
		Example: `  murmurate suggest access.log --key ip --spare 99 > murmurate.yaml
  murmurate suggest access.log* --spare 99.9 --headroom 50% --per-route
  murmurate suggest api.json --key 'header:X-Api-Key | ip' -o json`,
		Args: cobra.ArbitraryArgs,
		RunE: action(func(cmd *cobra.Command, args []string) (err error) {
			options.Spare, err = suggest.ParseSpare(spare)
			if err != nil {
				return usagef("--spare %q %v", spare, err)
			}
			options.Headroom, err = suggest.ParseHeadroom(headroom)
			if err != nil {
				return usagef("--headroom %q %v", headroom, err)
			}
			if err := sh.completeSource(cmd, &source, nil); err != nil {
				return err
			}
			cfg, _, err := replay.Load(source) // the warnings are about policies, which are not used
			if err != nil {
				return err
			}
			options.HTTP = &cfg.HTTP
			keep, err := options.Fields()
			if err != nil {
				return usagef("--key: %v", err)
			}
			in, err := sh.readLogs(cmd, args, &logs, keep)
			if err != nil {
				return err
			}
			defer in.close()
			if sh.getenv("GOGC") == "" {
				paceCollector() // the requests would otherwise take twice their size
			}
			return sh.suggest(in, options)
		}),
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&options.Key, "key", []string{"ip"}, "the `SOURCE` that identifies a client, as in a policy's key; repeat it for a key with several parts")
	flags.StringVar(&spare, "spare", "99", "the `PERCENT` of clients that the limit must never deny, such as 99.9 or 100")
	flags.StringVar(&headroom, "headroom", "20%", "raise the rate and the burst by this `PERCENT`; 0 for none")
	flags.BoolVar(&options.PerRoute, "per-route", false, "suggest a limit for each of the busiest routes, and one for all other paths")
	logs.add(cmd)
	sourceFlags(cmd, &source)
	return cmd
}

func (sh *shell) suggest(in *logInput, options suggest.Options) error {
	result, err := suggest.Suggest(suggest.Log{Len: in.sorted.Len(), Each: in.each}, options)
	if _, missing := errors.AsType[*suggest.MissingKeyError](err); missing {
		return fmt.Errorf("%w: map a field to it with --field, or choose another --key%s", err, keysIn(in.summary))
	} else if err != nil {
		return err
	}
	for _, w := range result.Warnings {
		_, _ = fmt.Fprintln(sh.stderr, "warning:", w)
	}
	result.Skipped = in.summary.Skipped
	result.Warnings = append(result.Warnings, in.warnings...)
	return sh.print(suggestion{result, result.YAML()})
}

// keysIn lists the fields of the logs that can be keys, as the end of a sentence.
func keysIn(summary accesslog.Summary) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(summary.Fields)), func(name string) bool {
		return name == "time" || name == "status" || name == "duration" || printable(name) != name
	})
	if len(names) > maxKeysListed {
		names = append(names[:maxKeysListed], "...")
	}
	if len(names) == 0 {
		return ""
	}
	return "; the logs have " + strings.Join(names, ", ")
}

// suggestion is the result of suggest.
type suggestion struct {
	*suggest.Result
	Config string `json:"config"`
}

func (s suggestion) text(w *strings.Builder) { w.WriteString(s.Config) }
