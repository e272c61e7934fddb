//go:build full

package clients

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const driverDir = "../testdata/redis/libraries/"

// redisLibrary is a rate limiting library with one strategy and one Redis client. Its
// fields describe how it behaves on Redis.
type redisLibrary struct {
	name string
	// racy is set if it reads and later writes without a lock, so only calls made in turn are exact.
	racy bool
	// locks is set if it takes a lock, which a broken connection can leave behind for minutes.
	locks bool
	// oneProcess is set if it names calls by their time, so those of two processes can count as one.
	oneProcess bool
	// firstAlone is set if a call that is older than its key's first call restarts the window.
	firstAlone bool
	// aligned is set if its windows start at multiples of their length since 1970.
	aligned bool
	// plain is set if it uses only plain counters.
	plain bool
}

// redisLibraries lists the libraries by the program that runs them.
var redisLibraries = map[string][]redisLibrary{
	"node": {
		{name: "rate-limit-redis/ioredis"},
		{name: "rate-limit-redis/node-redis"},
		{name: "rate-limiter-flexible/ioredis"},
		{name: "rate-limiter-flexible/node-redis"},
		{name: "rate-limiter-flexible/non-atomic", racy: true, plain: true},
		{name: "rolling-rate-limiter/ioredis"},
		{name: "rolling-rate-limiter/node-redis"},
		{name: "fastify"},
		{name: "nest"},
		{name: "ratelimiter", oneProcess: true},
		{name: "async-ratelimiter", oneProcess: true},
	},
	"go": {{name: "redis_rate"}, {name: "ulule"}, {name: "throttled"}},
	"python": {
		{name: "limits/fixed"},
		{name: "limits/moving"},
		{name: "limits/sliding"},
		{name: "django-rest-framework", racy: true},
	},
	"php": {
		{name: "laravel/limiter/phpredis", racy: true},
		{name: "laravel/limiter/predis", racy: true},
		{name: "laravel/throttle/phpredis", firstAlone: true},
		{name: "laravel/throttle/predis", firstAlone: true},
		{name: "laravel/funnel/phpredis"},
		{name: "laravel/funnel/predis"},
		{name: "symfony/fixed_window/phpredis", locks: true},
		{name: "symfony/sliding_window/predis", locks: true},
		{name: "symfony/token_bucket/phpredis", locks: true},
		{name: "symfony/fixed_window/unlocked", racy: true},
	},
	"ruby":    {{name: "rack-attack", aligned: true, plain: true}},
	"traefik": {{name: "traefik"}},
}

// appInstance is one process of an application. It makes calls for a key, in parallel if its
// language allows, and returns for each call whether it was admitted, or the text of its error.
type appInstance func(k *libraryKey, calls int) ([]any, error)

// driverCommands returns the command line of each language's driver.
func driverCommands(t *testing.T) map[string][]string {
	if _, err := os.Stat("../testdata/redis/node_modules/rate-limit-redis"); err != nil {
		harness.NotInstalled(t, "rate-limit-redis (npm ci --prefix e2e/testdata/redis)")
	}
	commands := map[string][]string{
		"node":   {harness.Find(t, "node"), driverDir + "driver.mjs"},
		"python": {harness.Find(t, "limiters-python"), driverDir + "driver.py"}, // if .ci/install made it, PHP and Ruby have their libraries too
		"php":    {harness.Find(t, "php"), driverDir + "driver.php"},
		"ruby":   {harness.Find(t, "ruby"), driverDir + "driver.rb"},
		"go":     {harness.Build(t, "e2e/testdata/redis/libraries")},
	}
	return commands
}

// startApps starts three instances of each driver and two of Traefik, all with Redis at addr.
func startApps(t *testing.T, commands map[string][]string, addr string) map[string][]appInstance {
	apps := map[string][]appInstance{"traefik": {startRedisTraefik(t, addr), startRedisTraefik(t, addr)}}
	for language, command := range commands {
		for range 3 {
			apps[language] = append(apps[language], startDriver(t, append(command, addr)))
		}
	}
	return apps
}

// startDriver starts a program that answers each line "LIBRARY KEY LIMIT SECONDS CALLS" with a
// line of JSON, such as [true, false, "connection reset"].
func startDriver(t *testing.T, command []string) appInstance {
	cmd := exec.Command(command[0], command[1:]...)
	in := testkit.Value(cmd.StdinPipe())
	out := bufio.NewReader(testkit.Value(cmd.StdoutPipe()))
	harness.RunUntilCleanup(t, cmd)
	return func(k *libraryKey, calls int) (results []any, err error) {
		timeout := time.AfterFunc(harness.Patience, func() { cmd.Process.Kill() })
		fmt.Fprintln(in, k.library.name, k.name, k.limit, k.seconds, calls)
		line, err := out.ReadBytes('\n')
		if !timeout.Stop() {
			return nil, fmt.Errorf("the driver did not answer in %v", harness.Patience)
		}
		if err != nil {
			return nil, fmt.Errorf("the driver has ended: %w", err)
		}
		if json.Unmarshal(line, &results) != nil || len(results) != calls {
			return nil, fmt.Errorf("the driver printed %q", line)
		}
		return results, nil
	}
}
