package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestOverrideCommandsAsk(t *testing.T) {
	t.Parallel()
	const (
		fp  = "fp:0123456789abcdef0123456789abcdef"
		set = `{"policy":"api","fingerprint":"` + fp + `","limits":[{"name":"minute","algorithm":"sliding_window","count":600,"period":"1m"},{"count":9,"period":"1s","algorithm":"token_bucket","burst":20}],"unlimited":false,"blocked":false,"in_force":true,"expires_in_ms":86399999,"set_on":"n1"}`
		one = `{"policy":"api","fingerprint":"` + fp + `","unlimited":false,"blocked":true,"in_force":false,"set_on":"n2"}`
	)
	for _, c := range []struct {
		command string
		asked   string // method, path and body
		answer  string
		want    string // a line that is printed
	}{
		{"set a/b --policy api --limit minute=600/min --expires 24h",
			`PUT /v1/overrides/api/a%2Fb {"limits":[{"name":"minute","rate":"600/min"}],"expires_in":"24h"}`, set,
			"set: minute=600/1m,algorithm=sliding_window 9/1s,burst=20,algorithm=token_bucket for " + fp + " (policy api, expires in 24h0m0s)"},
		{"set k --policy api --limit 5k/day,burst=2k,algorithm=leaky_bucket --limit b=1/s,align=first,timezone=Europe/Berlin,anchor=3",
			`PUT /v1/overrides/api/k {"limits":[{"algorithm":"leaky_bucket","rate":"5k/day","burst":2000},{"name":"b","rate":"1/s","align":"first","timezone":"Europe/Berlin","anchor":3}]}`, set, "set: "},
		{"set " + fp + " --policy api --blocked", `PUT /v1/overrides/api/` + fp + ` {"blocked":true}`, one,
			"set: blocked for " + fp + " (policy api, expires never)"},
		{"set k --policy api --unlimited", `PUT /v1/overrides/api/k {"unlimited":true}`, one, "set: "},
		{"set k --policy api --blocked -o json", `PUT /v1/overrides/api/k {"blocked":true}`, one, one},
		{"rm .. --policy api", `DELETE /v1/overrides/api/%2E%2E `, one, "removed: blocked for " + fp + " (policy api, expires never)"},
		{"set k --policy api --blocked --layer --expires 3s --note why", `PUT /v1/overrides/api/k {"blocked":true,"expires_in":"3s","layer":true,"note":"why"}`, one, "set: "},
		{"rm k --policy api --layer", `POST /v1/overrides/remove {"policy":"api","key":"k","layer":true}`, one, "removed: "},
		{"list", `GET /v1/overrides `, `{"overrides":[` + set + `,` + one + `]}`, "api " + fp + " blocked no never"},
		{"list", `GET /v1/overrides `, `{"overrides":[` + set + `]}`, "POLICY  KEY                                  OVERRIDE"},
		{"list --policy a&b", `GET /v1/overrides?policy=a%26b `, `{"overrides":[]}`, "no overrides"},
		{"list -o json", `GET /v1/overrides `, `{"overrides":[],"more":1}`, `{"overrides":[],"more":1}`},
	} {
		var asked string
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			asked = r.Method + " " + r.URL.RequestURI() + " " + strings.TrimSpace(string(body))
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, c.answer)
		}))
		code, stdout, stderr := invoke(t, []string{"MURMURATE_SERVER=" + server.URL}, append([]string{"override"}, strings.Fields(c.command)...)...)
		server.Close()
		printed := false
		for line := range strings.Lines(stdout) {
			printed = printed || squeezed(line) == squeezed(c.want) || strings.HasPrefix(squeezed(line), squeezed(c.want)+" ")
		}
		if code != exitOK || asked != c.asked || !printed {
			t.Errorf("%s: exit code %d\nasked %s\nwant  %s\nprinted %s%s\nwant %s", c.command, code, asked, c.asked, stdout, stderr, c.want)
		}
	}
}

func TestOverrideCommandsPrintNoControlCharacters(t *testing.T) {
	t.Parallel()
	const text = `"a\u001b[2J\u009b\u202e\t\nforged"`
	fields := strings.ReplaceAll(`"policy":T,"fingerprint":T,"network":T,"limits":[{"name":T,"rate":T,"timezone":T}],"set_on":T,"note":T`, "T", text)
	one := `{` + fields + `,"warnings":[` + text + `],"beneath":{` + fields + `},"replaced":[{` + fields + `}]}`
	for command, answer := range map[string]string{
		"list":                       `{"overrides":[` + one + `]}`,
		"set k --policy p --blocked": one,
		"rm k --policy p":            one,
		"rm refused --policy p":      `{"title":` + text + `,"detail":` + text + `}`,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if strings.HasSuffix(r.URL.Path, "refused") {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusNotFound)
			}
			_, _ = io.WriteString(w, answer)
		}))
		_, stdout, stderr := invoke(t, []string{"MURMURATE_SERVER=" + server.URL}, append([]string{"override"}, strings.Fields(command)...)...)
		server.Close()
		if all := stdout + stderr; strings.ContainsAny(all, "\x1b\u009b\u202e\t") || strings.Contains(all, "\nforged") || !strings.Contains(all, `a\x1b[2J`) {
			t.Errorf("%s printed %q", command, all)
		}
	}
}

// squeezed is a line of a table whatever the widths of its columns.
func squeezed(line string) string { return strings.Join(strings.Fields(line), " ") }

func TestOverrideCommandsRefuse(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("there is no token")
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{}`)
	}))
	defer server.Close()
	for command, want := range map[string]struct {
		code int
		text string
	}{
		"set":                                    {exitUsage, "KEY is missing"},
		"set k":                                  {exitUsage, "--policy NAME is needed"},
		"rm k":                                   {exitUsage, "--policy NAME is needed"},
		"set k --policy p":                       {exitUsage, "give one of --limit, --unlimited and --blocked"},
		"set k --policy p --blocked --unlimited": {exitUsage, "give one of"},
		"set k --policy p --blocked --limit 1/s": {exitUsage, "give one of"},
		"set k --policy p --blocked --expires 24":          {exitUsage, "--expires needs a unit"},
		"set k --policy p --blocked --layer":               {exitUsage, "--layer needs --expires"},
		"set k --policy p --blocked --note \xff":           {exitUsage, "--note must be valid UTF-8"},
		"set fp:zz --policy p --blocked":                   {exitUsage, "KEY begins like a fingerprint"},
		"rm fp:zz --policy p":                              {exitUsage, "KEY begins like a fingerprint"},
		"set k --policy p --limit 5":                       {exitUsage, "--limit 5: the rate must be COUNT/PERIOD"},
		"set k --policy p --limit a=5/m":                   {exitUsage, "could be a minute or a month"},
		"set k --policy p --limit 1=5/s":                   {exitUsage, "the name must be a letter"},
		"set k --policy p --limit =5/s":                    {exitUsage, "the name must be a letter"},
		"set k --policy p --limit a=5/s,brust=3":           {exitUsage, `unknown option "brust"; did you mean "burst"?`},
		"set k --policy p --limit a=5/s,b=5/min":           {exitUsage, "a --limit of its own"},
		"set k --policy p --limit a=5/s,burst":             {exitUsage, "burst needs a value"},
		"set k --policy p --limit a=5/s,burst=x":           {exitUsage, "burst must be"},
		"set k --policy p --limit a=5/s,algorithm=":        {exitUsage, "algorithm needs a value"},
		"set k --policy p --blocked --token-file /nowhere": {exitError, "token file"},
		"set k --policy p --blocked":                       {exitError, "not an override"},
		"rm k --policy p":                                  {exitError, "not an override"},
		"list":                                             {exitError, "not a list of overrides"},
		"list k":                                           {exitUsage, `unexpected argument "k"`},
		"lsit":                                             {exitUsage, "did you mean list or set?"},
		"list --server http://127.0.0.1:1":                 {exitUnreachable, "no answer"},
	} {
		code, _, stderr := invoke(t, []string{"MURMURATE_SERVER=" + server.URL}, append([]string{"override"}, strings.Fields(command)...)...)
		if code != want.code || !strings.Contains(stderr, want.text) {
			t.Errorf("%s: exit code %d, want %d with %q in %q", command, code, want.code, want.text, stderr)
		}
	}
}

func TestOnlyAnInlinePolicyTakesABareMinute(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{"5/m": "5/min", "minute=5 per m": "5 per min", "5/m,burst=9": "5/min"} {
		spec, err := parseLimit(text, "inline:login")
		if err != nil || spec.Rate != want {
			t.Errorf("%s: got %q, %v", text, spec.Rate, err)
		}
		if _, err := parseLimit(text, "api"); err == nil {
			t.Errorf("%s is accepted for a policy, where it could mean a month", text)
		}
	}
}

// What a node shows can be given to it again.
func TestLimitsAreReadAsWritten(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"600/1m", "minute=600/1m", "b=20/s,burst=40,algorithm=token_bucket",
		"day=1000000/day,algorithm=fixed_window,align=calendar,timezone=America/Sao_Paulo,anchor=5",
		"spend=0.25/s,burst=2.50,unit=usd", "5/week,anchor=sunday,starts_at=09:00,soft=true,notify_at=80%+150%", "8000/lifetime",
	} {
		spec, err := parseLimit(text, "api")
		if err != nil {
			t.Fatal(err)
		}
		if got := formatLimit(&spec); got != text {
			t.Errorf("%s is written as %s", text, got)
		}
	}
}
