package main

import (
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/server"
	_ "github.com/murmurate/murmurate/server/envoy" // --grpc
	_ "github.com/murmurate/murmurate/server/redis" // --redis
)

// serveFlags are the flags of serve that stand for a setting.
var serveFlags = []struct{ flag, setting, usage string }{
	{"http", "http.listen", "serve the HTTP API on `ADDR`, host:port (default 127.0.0.1:7380)"},
	{"gossip", "cluster.gossip", "listen for other nodes on `ADDR`, ip:port, TCP and UDP (default 127.0.0.1:7381)"},
	{"peer", "cluster.peer", "listen for checks forwarded by other nodes on `ADDR`, ip:port (default 127.0.0.1:7382)"},
	{"redis", "redis.listen", "answer Redis clients on `ADDR`, host:port (default off)"},
	{"grpc", "grpc.listen", "serve Envoy's rate limit service on `ADDR`, host:port (default off)"},
	{domainsDirFlag, domainsDirSetting, "read the rule files for --grpc from `DIR`"},
	{"name", "node.name", "`NAME` of this node, unique in the cluster (default HOSTNAME-GOSSIPPORT)"},
	{"data-dir", "node.data_dir", "store quotas, other counters, run-time overrides and membership in `DIR` (default: no quotas, and only a node without --join keeps anything)"},
	{"zone", "node.zone", "failure domain of this node; a key's owner and standby avoid sharing a `ZONE`"},
}

const (
	joinFlag    = "join"
	joinSetting = "cluster.join"

	domainsDirFlag    = "domains-dir"
	domainsDirSetting = "grpc.domains_dir"
)

func newServe(sh *shell) *cobra.Command {
	var (
		source  config.Source
		join    []string
		private bool
		fresh   bool
	)
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Serve runs one node until it receives SIGTERM or SIGINT. With no configuration it
runs alone on loopback, with a policy named default that allows 100 requests a
minute for each key.

Without --data-dir and --join, the node keeps its counts and run-time overrides in
your state directory, such as ~/.local/state/murmurate, and has them again when you
restart it. With --fresh, it neither reads nor writes that directory.

Settings come from flags, then environment variables (such as MURMURATE_LOG_LEVEL
for log.level), then the --config FILE. No file is read unless you name it.
"murmurate config print" shows the result, and docs/reference/configuration.md lists
the settings. Port 0 picks a free port.

Serve prints one line for each listener, and "ready" when it can take requests.
It logs to standard error. On SIGTERM the node reports not ready and keeps serving
for http.shutdown_delay. Then it hands its keys to other nodes, answers until
requests stop (at most two seconds), finishes those in flight and leaves the
cluster, all within node.shutdown_timeout. It exits with 1 if it could neither hand
off nor save some counters. A second signal stops it immediately.

Policies, Envoy's rule files, tokens, http.jwt, certificates, top and log.level reload
without a restart: on SIGHUP, or a few seconds after one of their files changes. If
the new configuration has errors, the node logs them and keeps the previous one.

With --private, the node belongs to the program that starts it, such as a test. It
prints only its URL, and stops when its standard input is closed. It uses the
policies in FILE, but not the listeners, cluster, tokens, webhook or data directory.
It opens only an HTTP port, and ignores MURMURATE_ variables other than those of
http.jwt.`,
		Example: `  murmurate serve
  murmurate serve --config murmurate.yaml
  murmurate serve --redis 127.0.0.1:6379
  murmurate serve --grpc 127.0.0.1:8081 --domains-dir ratelimit/config
  murmurate serve --http 127.0.0.1:7480 --gossip 127.0.0.1:7481 --peer 127.0.0.1:7482 --join 127.0.0.1:7381`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && !cmd.Flags().Changed("config") {
				return usagef("unexpected argument %q; to read a configuration file, write --config %[1]s", args[0])
			}
			return arguments()(cmd, args)
		},
		RunE: action(func(cmd *cobra.Command, _ []string) error {
			settings := settingsFrom(cmd, join)
			if private && len(settings) > 0 {
				return usagef("--private can be combined only with --config and --expand-env: remove the other flags")
			}
			signals := make(chan os.Signal, 2) // room for the second one too
			signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
			defer signal.Stop(signals)
			hangups := make(chan os.Signal, 1) // those that come meanwhile ask for the same
			signal.Notify(hangups, syscall.SIGHUP)
			defer signal.Stop(hangups)
			d := &foreground{shell: sh, signals: signals, hangups: hangups}
			if private {
				return d.servePrivately(cmd.Context(), source, cmd.InOrStdin())
			}
			if err := sh.completeSource(cmd, &source, nil); err != nil {
				return err
			}
			o := server.Options{File: source.File, Env: append([]string{}, source.Env...), Settings: settings, ExpandEnv: source.ExpandEnv}
			if !fresh {
				o.StateDir = userStateDir(runtime.GOOS, sh.getenv)
			}
			return d.serve(cmd.Context(), o)
		}),
	}
	sourceFlags(cmd, &source)
	for _, f := range serveFlags {
		cmd.Flags().String(f.flag, "", f.usage)
	}
	cmd.Flags().StringSliceVar(&join, joinFlag, nil, "join the cluster through the nodes with these gossip addresses, as `HOST:PORT,...`")
	cmd.Flags().BoolVar(&fresh, "fresh", false, "neither read nor write the state directory, as for a test")
	cmd.Flags().BoolVar(&private, privateFlag, false, "run alone on a free port, for a test, until standard input is closed")
	return cmd
}

// settingsFrom are the settings that flags were given for.
func settingsFrom(cmd *cobra.Command, join []string) map[string]any {
	given := make(map[string]any)
	for _, f := range serveFlags {
		if flag := cmd.Flags().Lookup(f.flag); flag.Changed {
			given[f.setting] = flag.Value.String()
		}
	}
	if cmd.Flags().Changed(joinFlag) {
		given[joinSetting] = join
	}
	return given
}
