package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The LLM guide's service charges what its provider bills, while callers abort, nodes restart
// and one is killed.
func TestLLMGuideChargesExactly(t *testing.T) {
	testkit.FullOnly(t)
	addresses := map[string]string{"n1": testkit.FreeAddr(t), "n2": testkit.FreeAddr(t), "n3": testkit.FreeAddr(t)}
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Disks: true, Each: func(s *harness.Setup) {
		s.Args = append(s.Args, "--config", "../../examples/llm/murmurate.yaml", "--http", addresses[s.Name])
	}})
	var load chatLoad
	provider := httptest.NewServer(http.HandlerFunc(load.provide))
	defer provider.Close()
	sh := newGuideShell(t)
	sh.run(fmt.Sprintf("MURMURATE_SERVER=%s,%s,%s PROVIDER_URL=%s go run ./examples/llm &", addresses["n1"], addresses["n2"], addresses["n3"], provider.URL))
	load.service = sh.local("http://127.0.0.1:8080")

	load.during(t, func() { f.Roll(func(*harness.Node) { load.progress(t) }) })
	load.compare(t, f.Nodes[0])
	for _, c := range load.calls {
		if c.status != 0 && c.status != http.StatusOK {
			t.Errorf("a call of %s got %d during the rolling restart", c.team, c.status)
		}
	}

	f.Agree()
	victim := f.Nodes[1]
	load.during(t, func() {
		victim.Signal(syscall.SIGKILL)
		victim.Wait()
		f.Nodes = slices.Delete(f.Nodes, 1, 2)
		load.progress(t)
	})
	load.compare(t, f.Nodes[0])

	load.during(t, func() { f.Start(victim.Name) })
	load.compare(t, f.Nodes[2])
}

// chatLoad is both the callers and the provider of examples/llm.
type chatLoad struct {
	service  string
	streamed atomic.Int64

	mu    sync.Mutex
	calls []*chatCall // a call's prompt is its index
}

type chatCall struct {
	team, model  string
	began, ended time.Time
	status       int   // 0 if the caller left first
	billed       int64 // by the provider, in millionths of a dollar
}

// price returns the guide's price in millionths of a dollar.
func (c *chatCall) price(input, output int64) int64 {
	if c.model == "small" {
		return (15*input + 60*output + 99) / 100
	}
	return 3*input + 15*output
}

// during runs eight callers from before event until after it.
func (l *chatLoad) during(t *testing.T, event func()) {
	callers := harness.Load{Callers: 8}.Start(t, func(int) {
		l.call()
		time.Sleep(10 * time.Millisecond)
	})
	defer callers.Stop()
	l.progress(t)
	event()
	l.progress(t)
}

func (l *chatLoad) progress(t *testing.T) {
	target := l.streamed.Load() + 100
	testkit.Eventually(t, "100 more completions", func() bool { return l.streamed.Load() >= target })
}

// call makes the next call. One in five leaves at about the time of its check, and one in five
// during the stream. Three teams at a time share 60 calls, so a difference has few suspects.
func (l *chatLoad) call() {
	l.mu.Lock()
	n := len(l.calls)
	c := &chatCall{team: fmt.Sprintf("team-%d-%d", n/60, n%3), model: []string{"small", "large"}[n%2], began: time.Now()}
	l.calls = append(l.calls, c)
	l.mu.Unlock()

	timeout := harness.Patience
	if n%5 == 0 {
		timeout = time.Duration(1+n%7) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	body := fmt.Sprintf(`{"model":%q,"stream":true,"messages":[{"role":"user","content":"%08d"}]}`, c.model, n)
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, l.service+openAIPath, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-Team", c.team)
	if response, err := harness.Client.Do(request); err == nil {
		c.status = response.StatusCode
		if n%5 != 1 {
			_, _ = io.Copy(io.Discard, response.Body)
		}
		response.Body.Close()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c.ended = time.Now()
}

// provide bills a completion in full, whether or not it is read. Some cost more than their estimate.
func (l *chatLoad) provide(w http.ResponseWriter, r *http.Request) {
	var request struct{ Messages [1]struct{ Content string } }
	_ = json.NewDecoder(r.Body).Decode(&request)
	n, _ := strconv.Atoi(request.Messages[0].Content)
	random := rand.New(rand.NewPCG(1, uint64(n)))
	input := 1 + random.Int64N(3000)
	output := 1 + random.Int64N(1000)
	w.Header().Set("Content-Type", "text/event-stream")
	for range 1 + random.IntN(8) {
		fmt.Fprint(w, `data: {"choices":[{"delta":{"content":"word "}}],"usage":null}`+"\n\n")
		_ = http.NewResponseController(w).Flush()
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Fprintf(w, `data: {"choices":[],"usage":{"prompt_tokens":%d,"completion_tokens":%d}}`+"\n\ndata: [DONE]\n\n", input, output)
	l.streamed.Add(1)
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.calls[n]
	c.billed += c.price(input, output)
	c.ended = time.Now()
}

// compare waits until each team is charged its bill.
func (l *chatLoad) compare(t *testing.T, n *harness.Node) {
	t.Helper()
	var report []string
	defer func() { t.Log(strings.Join(report, "\n")) }()
	testkit.Eventually(t, "the charges to equal the bill", func() bool {
		billed := make(map[string]int64)
		unserved := make(map[string][]string)
		l.mu.Lock()
		for _, c := range l.calls {
			if c.billed == 0 {
				unserved[c.team] = append(unserved[c.team], fmt.Sprintf("%s %d %dms", c.model, c.status, c.ended.Sub(c.began).Milliseconds()))
			}
			billed[c.team] += c.billed
		}
		report = []string{fmt.Sprintf("%d calls of %d teams", len(l.calls), len(billed))}
		l.mu.Unlock()
		ok := true
		for team, bill := range billed {
			if extra := budgetUsed(n, team) - bill; extra != 0 {
				report = append(report, fmt.Sprintf("%s: billed %d millionths, charged %+d; unserved calls: %q",
					team, bill, extra, unserved[team]))
				ok = false
			}
		}
		return ok
	})
}

// budgetUsed returns what a team is charged in millionths, or -1 if its owner does not answer.
func budgetUsed(n *harness.Node, team string) int64 {
	var d struct{ Limits [2]struct{ Used *int64 } }
	if json.Unmarshal(n.Get("/v1/keys/llm/attr:team="+team), &d) != nil || d.Limits[1].Used == nil {
		return -1
	}
	return *d.Limits[1].Used
}
