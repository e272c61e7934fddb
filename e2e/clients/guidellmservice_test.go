package clients

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	openAIPath    = "/v1/chat/completions"
	anthropicPath = "/v1/messages"
)

// llmService is the LLM guide's service in one language, with its node.
type llmService struct {
	runner string // go, node or uvicorn
	url    string
	node   *harness.Node
	sh     *guideShell
}

// forEachLLMService runs test with each of the guide's services, which call the provider at address.
func forEachLLMService(t *testing.T, address string, test func(*testing.T, *llmService)) {
	for _, block := range guideBlocks(t, "llm-proxy") {
		if block[1] != "sh" {
			continue
		}
		runner := strings.Fields(block[2])[0]
		t.Run(runner, func(t *testing.T) {
			n := harness.Start(t, harness.Setup{Name: "n1", Args: []string{"--config", "../../examples/llm/murmurate.yaml", "--data-dir", t.TempDir()}})
			n.AwaitReady()
			sh := newGuideShell(t)
			_, sh.ports["7380"], _ = net.SplitHostPort(n.HTTP)
			_, sh.ports["9000"], _ = net.SplitHostPort(address)
			sh.run(strings.TrimSpace(block[2]))
			test(t, &llmService{runner: runner, url: sh.local("http://127.0.0.1:8080"), node: n, sh: sh})
		})
	}
}

func (s *llmService) override(team, limit string) {
	s.sh.run("murmurate override set " + team + " --policy llm --limit " + limit)
}

// spend charges a team one request and an amount.
func (s *llmService) spend(t *testing.T, team, dollars string) {
	got, err := harness.Check(s.node.HTTP, fmt.Sprintf(`{"policy":"llm","attributes":{"team":%q},"amounts":{"usd":%q}}`, team, dollars))
	if err != nil || !got.Allowed {
		t.Errorf("charging %s: %+v, %v", team, got, err)
	}
}

// wantCharged waits for the settlements that bring a team to so many millionths of a dollar.
func (s *llmService) wantCharged(t *testing.T, team string, want int) {
	t.Helper()
	awaitOutput(t, fmt.Sprint(want), func() string { return fmt.Sprint(budgetUsed(s.node, team)) })
}

// post sends body in chunks, without a Content-Length. The reply to a failed call has the status 0.
func (s *llmService) post(t *testing.T, team, path, body string, header ...string) reply {
	t.Helper()
	request, _ := http.NewRequest(http.MethodPost, s.url+path, io.MultiReader(strings.NewReader(body)))
	request.Header.Set("X-Team", team)
	request.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(header, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	response, err := harness.Client.Do(request)
	if err != nil {
		t.Error(err)
		return reply{Response: &http.Response{Request: request}}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Error(err)
	}
	return reply{response, string(text)}
}

// promptOf returns a call of the large model, which it names last.
func promptOf(text string) string {
	return `{"messages":[{"role":"user","content":"` + text + `"}],"model":"large"}`
}

// scriptedProvider answers with the function that the running test has given it.
type scriptedProvider struct {
	script atomic.Value // func(call []byte) string
}

func (p *scriptedProvider) answer(script func(call []byte) string) { p.script.Store(script) }

func (p *scriptedProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	call, _ := io.ReadAll(r.Body)
	body := p.script.Load().(func([]byte) string)(call)
	w.Header().Set("Content-Type", "application/json")
	if strings.HasPrefix(body, "data:") {
		w.Header().Set("Content-Type", "text/event-stream")
	}
	fmt.Fprint(w, body)
}

// billWords bills one input token for each "z " in a call, and 1000 output tokens.
func billWords(call []byte) string {
	return fmt.Sprintf(`{"usage":{"prompt_tokens":%d,"completion_tokens":1000}}`, bytes.Count(call, []byte("z ")))
}

func TestLLMGuideKeepsTheBudget(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	provider := new(scriptedProvider)
	server := httptest.NewServer(provider)
	defer server.Close()
	forEachLLMService(t, server.Listener.Addr().String(), func(t *testing.T, s *llmService) {
		for name, test := range map[string]func(*testing.T, *llmService, *scriptedProvider){
			"parallel chunked calls": testParallelPrompts,
			"long prompts":           testLongPrompts,
			"restricted calls":       testRestrictedCalls,
			"refused calls":          testRefusedCalls,
			"usage":                  testReportedUsage,
			"spellings":              testCallSpellings,
		} {
			provider.answer(billWords)
			t.Run(name, func(t *testing.T) { test(t, s, provider) })
		}
	})
}

// Each call is estimated at just over $0.315 and costs $0.165, so three fit into a dollar at once.
func testParallelPrompts(t *testing.T, s *llmService, provider *scriptedProvider) {
	const calls = 30
	s.override("parallel", "budget=1/month")
	var admitted, denied atomic.Int64
	allDecided := make(chan struct{})
	finish := sync.OnceFunc(func() { close(allDecided) })
	provider.answer(func(call []byte) string {
		admitted.Add(1)
		<-allDecided
		return billWords(call)
	})
	var callers sync.WaitGroup
	defer callers.Wait()
	defer finish()
	for range calls {
		callers.Go(func() {
			got := s.post(t, "parallel", openAIPath, promptOf(strings.Repeat("z ", 50_000)))
			if got.StatusCode != http.StatusOK {
				got.want(t, 403)
				denied.Add(1)
			}
		})
	}
	testkit.Eventually(t, "all calls to be decided", func() bool { return admitted.Load()+denied.Load() == calls })
	if admitted.Load() != 3 {
		t.Fatalf("%d calls reached the provider, want 3", admitted.Load())
	}
	finish()
	s.wantCharged(t, "parallel", 3*165_000)
}

func testLongPrompts(t *testing.T, s *llmService, _ *scriptedProvider) {
	const words = 6 << 20
	s.post(t, "long", openAIPath, promptOf(strings.Repeat("z ", words))).want(t, 200)
	tooLong := s.post(t, "long", openAIPath, promptOf(strings.Repeat("z", 32<<20)))
	tooLong.want(t, 413)
	tooLong.wantMessage(t, "too large")
	s.wantCharged(t, "long", 3*words+15_000)
}

// A caller can neither raise its output nor switch off the usage.
func testRestrictedCalls(t *testing.T, s *llmService, provider *scriptedProvider) {
	provider.answer(func(call []byte) string {
		var fields map[string]any
		_ = json.Unmarshal(call, &fields)
		delete(fields, "model")
		sorted, _ := json.Marshal(fields)
		return string(sorted)
	})
	const capped = `{"max_completion_tokens":1000,"stream":false}`
	const streamed = `{"max_completion_tokens":1000,"stream":true,"stream_options":{"include_usage":true}}`
	for _, c := range []struct{ path, fields, want string }{
		{openAIPath, `"max_tokens":99999,"max_completion_tokens":99999`, capped},
		{openAIPath, `"max_tokens":-1,"max_completion_tokens":null`, capped},
		{openAIPath, `"max_tokens":"99999","max_completion_tokens":0`, capped},
		{openAIPath, `"max_tokens":5,"max_tokens":1e30`, capped},
		{openAIPath, `"max_tokens":5`, `{"max_completion_tokens":5,"stream":false}`},
		{openAIPath, `"stream":"true"`, capped},
		{openAIPath, `"stream": true `, streamed},
		{openAIPath, `"stream":true,"stream_options":{"include_usage":false}`, streamed},
		{anthropicPath, `"max_tokens":99999,"stream":true`, `{"max_tokens":1000,"stream":true}`},
	} {
		got := s.post(t, "restricted", c.path, `{"model":"large",`+c.fields+`}`)
		if got.body != c.want {
			t.Errorf("%s: the provider got %s, want %s", c.fields, got.body, c.want)
		}
	}
}

func testRefusedCalls(t *testing.T, s *llmService, provider *scriptedProvider) {
	provider.answer(func(call []byte) string {
		t.Errorf("the provider got %s", call)
		return "{}"
	})
	for body, cause := range map[string]string{
		`{"model":"large","n":100}`:                   "the field n is not supported",
		`{"model":"large","Max_Tokens":99999}`:        "the field Max_Tokens is not supported",
		`{"model":"large","service_tier":"priority"}`: "the field service_tier is not supported",
		`{"model":"small","model":"large"}`:           "body:model",
		`{"model":"small","Model":"large"}`:           "body:model",
		`{}`:                                          "body:model",
		``:                                            "body:model",
	} {
		got := s.post(t, "refused", openAIPath, body)
		got.want(t, 400)
		got.wantMessage(t, cause)
	}

	// As a form this names the small model, but the service reads it as JSON.
	s.post(t, "refused", openAIPath, promptOf("&model=small&"), "Content-Type", "application/x-www-form-urlencoded").want(t, 400)

	var compressed strings.Builder
	writer := gzip.NewWriter(&compressed)
	fmt.Fprint(writer, promptOf(strings.Repeat("z ", 50_000)))
	testkit.Must(t, writer.Close())
	got := s.post(t, "refused", openAIPath, compressed.String(), "Content-Encoding", "gzip")
	if s.runner == "node" { // Express refuses it before the middleware does
		got.want(t, 415)
		got.wantMessage(t, "encoding")
	} else {
		got.want(t, 400)
		got.wantMessage(t, "compressed")
	}

	provider.answer(func([]byte) string { panic(http.ErrAbortHandler) })
	got = s.post(t, "refused", openAIPath, promptOf("hello"))
	got.want(t, 502)
	got.wantMessage(t, "the provider did not answer")
	s.wantCharged(t, "refused", 0)
}

// A count that is null or never arrives keeps its estimate, or its earlier value.
func testReportedUsage(t *testing.T, s *llmService, provider *scriptedProvider) {
	events := func(data ...string) string { return "data: " + strings.Join(data, "\n\ndata: ") + "\n\n" }
	const start = `{"type":"message_start","message":{"usage":{"input_tokens":7,"output_tokens":1,"cache_read_input_tokens":null}}}`
	call := promptOf("hello")
	for i, c := range []struct {
		response string
		want     int
	}{
		{`{"usage":null}`, 3*len(call) + 15*1000},
		{`{"usage":{"prompt_tokens":null,"completion_tokens":2}}`, 3*len(call) + 15*2},
		{`{"usage":{"prompt_tokens":7,"completion_tokens":null,"prompt_tokens_details":{}}}`, 3*7 + 15*1000},
		{`{"usage":{"input_tokens":7,"output_tokens":0,"cache_creation_input_tokens":100,"cache_read_input_tokens":10}}`, 3*7 + 6*100 + 3},
		{events(start), 3*len(call) + 15*1000},
		{events(start, `{"usage":{"input_tokens":0,"output_tokens":2}}`), 3*7 + 15*2},
		{events(start, `{"usage":{"input_tokens":null,"output_tokens":2}}`), 3*7 + 15*2},
		{events(`{"text":"`+strings.Repeat("é\u2028", 30_000)+`","usage":{"prompt_tokens":7,"completion_tokens":2}}`, "[DONE]"), 3*7 + 15*2},
	} {
		provider.answer(func([]byte) string { return c.response })
		team := fmt.Sprint("usage-", i)
		if got := s.post(t, team, openAIPath, call); got.body != c.response {
			t.Errorf("the caller got %.200q, want %.200q", got.body, c.response)
		}
		s.wantCharged(t, team, c.want)
	}
}

// A call is charged exactly if the framework routes it to the handler.
func testCallSpellings(t *testing.T, s *llmService, _ *scriptedProvider) {
	served := 0
	for _, path := range []string{"/v1/messages", "/v1/messages%0A", "/v1/messages/", "/V1/Messages", "/v1/%6Dessages", "/v1/other"} {
		got := s.post(t, "spellings", path, promptOf("z "))
		switch got.StatusCode {
		case http.StatusOK:
			served++
		case http.StatusNotFound, http.StatusTemporaryRedirect:
		default:
			t.Errorf("%s: status %d", path, got.StatusCode)
		}
	}
	if want := map[string]int{"go": 2, "node": 3, "uvicorn": 3}[s.runner]; served != want {
		t.Errorf("%d spellings were served, want %d", served, want)
	}
	upgrade := fetch(t, "GET", s.url+anthropicPath, "X-Team", "spellings", "Connection", "Upgrade", "Upgrade", "websocket",
		"Sec-WebSocket-Version", "13", "Sec-WebSocket-Key", "AAAAAAAAAAAAAAAAAAAAAA==")
	upgrade.want(t, map[string]int{"go": 405, "node": 404, "uvicorn": 403}[s.runner])

	if s.runner == "uvicorn" {
		s.sh.run("uvicorn --app-dir examples/llm app:app --port 8081 --root-path /api &")
		mounted := llmService{url: s.sh.local("http://127.0.0.1:8081")}
		mounted.post(t, "spellings", anthropicPath, promptOf("z ")).want(t, 200)
		served++
	}
	s.wantCharged(t, "spellings", served*(3+15_000))
}
