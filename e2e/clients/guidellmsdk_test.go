package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The real SDKs work with the guide's service, show why a call was refused, and wait only briefly.
func TestLLMGuideServesTheSDKs(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	provider := newGuideShell(t)
	provider.run("PORT=9000 go run ./examples/mockprovider &")
	drivers := []*sdkDriver{startNodeSDKs(t), startPythonSDKs(t)}

	forEachLLMService(t, provider.local("127.0.0.1:9000"), func(t *testing.T, s *llmService) {
		forEachSDK := func(name string, test func(*testing.T, sdkCall)) {
			for _, driver := range drivers {
				for _, sdk := range []string{"openai", "anthropic"} {
					team := fmt.Sprintf("%s-%s-%s", name, driver.language, sdk)
					call := sdkCall{driver: driver, URL: s.url, SDK: sdk, Team: team, Model: "large"}
					t.Run(team, func(t *testing.T) { test(t, call) })
				}
			}
		}
		const price = 3*3 + 2*15 // three tokens in, two out

		forEachSDK("completes", func(t *testing.T, call sdkCall) {
			call.wantText(t, 200)
			s.wantCharged(t, call.Team, price)
			call.Stream = true
			call.wantText(t, 200)
			s.wantCharged(t, call.Team, 2*price)
		})
		forEachSDK("spent", func(t *testing.T, call sdkCall) {
			s.override(call.Team, "budget=0.02/month")
			s.spend(t, call.Team, "0.02")
			call.wantError(t, "quota is used up: budget; try again in ", 403)
		})
		forEachSDK("long-wait", func(t *testing.T, call sdkCall) {
			s.override(call.Team, "requests=1/82h")
			s.spend(t, call.Team, "0")
			call.wantError(t, "limit exceeded: requests; try again in 3 d 10 h", 429)
		})
		forEachSDK("short-wait", func(t *testing.T, call sdkCall) {
			s.override(call.Team, "requests=1/s")
			call.onAttempt = sync.OnceFunc(func() { s.spend(t, call.Team, "0") })
			call.wantText(t, 429, 200)
			s.wantCharged(t, call.Team, price)
		})
		forEachSDK("unknown-model", func(t *testing.T, call sdkCall) {
			call.Model = "huge"
			call.wantError(t, `has no prices for "huge"`, 400)
		})
		forEachSDK("ambiguous-model", func(t *testing.T, call sdkCall) {
			call.Query = map[string]string{"model": "small"}
			call.wantError(t, "cannot read body:model", 400)
		})

		s.node.Signal(syscall.SIGKILL)
		s.node.Wait()
		forEachSDK("outage", func(t *testing.T, call sdkCall) {
			call.NoRetries = true
			call.wantError(t, "; try again in 1 s", 503)
		})
	})
}

// sdkDriver is a program that makes one call with an SDK for each line of its input.
type sdkDriver struct {
	language string
	calls    *json.Encoder
	results  *json.Decoder
	stop     context.CancelFunc
}

func startNodeSDKs(t *testing.T) *sdkDriver {
	return startSDKDriver(t, harness.Find(t, "node"), filepath.Join(nodeSDKs(t), "../sdk.mjs"))
}

func startPythonSDKs(t *testing.T) *sdkDriver {
	return startSDKDriver(t, pythonWithSDKs(t), "../testdata/llm/sdk.py")
}

func startSDKDriver(t *testing.T, interpreter, script string) *sdkDriver {
	ctx, stop := context.WithCancel(t.Context())
	cmd := exec.CommandContext(ctx, interpreter, script)
	cmd.Env = []string{"HOME=" + t.TempDir()} // the SDKs must not find a developer's keys or proxy
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	testkit.Must(t, err)
	stdout, err := cmd.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return &sdkDriver{language: filepath.Base(interpreter), calls: json.NewEncoder(stdin), results: json.NewDecoder(stdout), stop: stop}
}

// sdkCall asks for the first two words of "one two three".
type sdkCall struct {
	SDK       string            `json:"sdk"`
	URL       string            `json:"url"`
	Team      string            `json:"team"`
	Model     string            `json:"model"`
	Query     map[string]string `json:"query,omitempty"`
	Stream    bool              `json:"stream"`
	NoRetries bool              `json:"noRetries"`

	driver    *sdkDriver
	onAttempt func() // runs just before the service gets a request
}

// sdkResult has a completion's text, or the error as it is printed and the message that the SDK
// found in the response.
type sdkResult struct{ Text, Error, Cause string }

// run makes the call through a proxy, and checks the status of each attempt.
func (c sdkCall) run(t *testing.T, want []int) sdkResult {
	t.Helper()
	service, err := url.Parse(c.URL)
	testkit.Must(t, err)
	var statuses []int
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(service)
			if c.onAttempt != nil {
				c.onAttempt()
			}
		},
		ModifyResponse: func(response *http.Response) error {
			statuses = append(statuses, response.StatusCode)
			return nil
		},
	})
	defer proxy.Close()
	c.URL = proxy.URL

	// An SDK that sleeps through a long wait never answers.
	deadline := time.AfterFunc(harness.Patience, c.driver.stop)
	defer deadline.Stop()
	var result sdkResult
	testkit.Must(t, c.driver.calls.Encode(c))
	err = c.driver.results.Decode(&result)
	proxy.Close() // waits for the handlers, which write statuses
	if err != nil || !slices.Equal(statuses, want) {
		t.Fatalf("the attempts got %v, want %v; result: %+v, %v", statuses, want, result, err)
	}
	return result
}

func (c sdkCall) wantText(t *testing.T, statuses ...int) {
	t.Helper()
	if got := c.run(t, statuses); got.Text != "one two " {
		t.Errorf("got %+v, want the first two words", got)
	}
}

func (c sdkCall) wantError(t *testing.T, cause string, statuses ...int) {
	t.Helper()
	got := c.run(t, statuses)
	if !strings.Contains(got.Cause, cause) || !strings.Contains(got.Error, cause) {
		t.Errorf("got %+v, want an error with %q", got, cause)
	}
}
