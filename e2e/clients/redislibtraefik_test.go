//go:build full

package clients

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// traefikRoute limits a path by the header Key. It takes the limit, its seconds, and Redis's address.
const traefikRoute = `
[http.routers.%[1]d-%[2]d]
rule = 'Path("/%[1]d/%[2]d")'
service = "ping@internal"
middlewares = ["%[1]d-%[2]d"]

[http.middlewares.%[1]d-%[2]d.rateLimit]
average = %[1]d
burst = %[1]d
period = "%[2]ds"
sourceCriterion.requestHeaderName = "Key"
redis.endpoints = [%[3]q]
`

// startRedisTraefik starts Traefik with its own Redis rate limiter.
func startRedisTraefik(t *testing.T, redisAddr string) appInstance {
	var routes []byte
	for _, rate := range []libraryRate{twoASecond, tenADay, hundredADay} {
		routes = fmt.Appendf(routes, traefikRoute, rate.limit, rate.seconds, redisAddr)
	}
	addr := testkit.FreeAddr(t)
	file := filepath.Join(t.TempDir(), "routes.toml")
	testkit.Must(t, os.WriteFile(file, routes, 0o600))
	harness.RunUntilCleanup(t, exec.Command(harness.Find(t, "traefik"), "--entryPoints.web.address="+addr, "--providers.file.filename="+file,
		"--ping.manualRouting", "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false"))

	call := func(key string, rate libraryRate) any {
		request := testkit.Value(http.NewRequest(http.MethodGet, fmt.Sprintf("http://%s/%d/%d", addr, rate.limit, rate.seconds), nil))
		request.Header.Set("Key", key)
		response, err := harness.Client.Do(request)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusTooManyRequests {
			return fmt.Sprintf("%s: %s", response.Status, body)
		}
		return response.StatusCode == http.StatusOK
	}
	testkit.Eventually(t, "Traefik to admit a request", func() bool { return call("probe", hundredADay) == true })
	return func(k *libraryKey, calls int) ([]any, error) {
		results := make([]any, calls)
		harness.InParallel(calls, calls, func(i int) { results[i] = call(k.name, k.libraryRate) })
		return results, nil
	}
}
