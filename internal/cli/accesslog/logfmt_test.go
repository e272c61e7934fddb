package accesslog_test

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

const (
	herokuTime   = "2024-05-17T12:05:03.000000+02:00"
	routerPairs  = `at=info method=GET path="/a" host=example.com fwd="192.0.2.1" dyno=web.1 connect=1ms service=9ms status=200 bytes=5`
	routerLine   = herokuTime + " heroku[router]: " + routerPairs
	routerRecord = plainRecord + ` 9ms host=example.com X-Forwarded-For="192.0.2.1"`
	appLine      = herokuTime + " app[web.1]: 10.1.2.3" + tail
	logfmtHead   = "time=" + at + " ip=192.0.2.1 "
)

var logfmtCases = []logCase{
	{name: "Heroku", log: routerLine, want: routerRecord},
	{name: "Heroku appends the client to fwd", log: strings.Replace(routerLine, `fwd="`, `request_id=7 fwd="unknown,203.0.113.9, `, 1),
		want: plainRecord + ` 9ms host=example.com X-Request-Id="7" X-Forwarded-For="unknown,203.0.113.9, 192.0.2.1"`},
	{name: "Heroku error", log: herokuTime + ` heroku[router]: at=error code=H10 desc="App crashed" method=GET path="/a?b=1&c=\"" fwd="2001:db8::1" ` +
		`dyno= connect= service= status=503 bytes= protocol=https`, want: at + ` 2001:db8::1 GET /a?b=1&c=" 503 X-Forwarded-For="2001:db8::1"`},
	{name: "Heroku drain", log: "80 <190>1 " + herokuTime + " host app web.1 - " + plain + "\n" +
		"170 <158>1 " + herokuTime + " host heroku router - " + routerPairs, want: routerRecord},
	{name: "Heroku in a shipper's JSON", log: `{"timestamp":"` + at + `","message":"` + strings.ReplaceAll(routerPairs, `"`, `\"`) + `"}` + "\n" + routerPairs,
		want: routerRecord + "\n!has no time"},
	{name: "Heroku's app repeats the router's requests", log: strings.Join([]string{
		herokuTime + " heroku[web.1]: State changed from starting to up", appLine, routerLine,
		herokuTime + " app[web.1]: method=GET path=/a status=200", herokuTime + " app[worker.1]: done", routerLine, "May 17 10:05:03 web1 app[7]: " + plain,
	}, "\n"), want: routerRecord + "\n" + routerRecord + "\n" + plainRecord},
	{name: "Heroku's app alone", log: appLine + "\n" + appLine, want: strings.Repeat(at+" 10.1.2.3 GET /a 200\n", 2)},
	{name: "Heroku line cut short", log: herokuTime + ` heroku[router]: at=info method=GET path="/a" host=ex`, want: "!ends before the status"},

	{name: "logfmt", log: `ts=` + at + ` level=info msg="request: done" client.ip=192.0.2.1:4000 method=GET uri=/a?b=1 status=200 latency=1.5ms ` +
		`service=5m user=CORP\ann user_agent="A \"b\" c=d" x_api_key=`,
		want: at + ` 192.0.2.1 GET /a?b=1 200 1.5ms User-Agent="A \"b\" c=d" attr:user="CORP\\ann"`},
	{name: "logfmt prefers its own time", log: "2001-02-03T04:05:06Z " + `msg="a: b" ` + logfmtHead + "path=/a", want: at + " 192.0.2.1 /a"},
	{name: "logfmt with the time of its prefix", log: at + " stdout F ip=192.0.2.1 path=/a", want: at + " 192.0.2.1 /a"},
	{name: "logfmt with tabs and bare keys", log: logfmtHead + "cached\tpath=/a slow  k8s.io/pod=web\tstatus=200\t", want: at + " 192.0.2.1 /a 200"},
	{name: "logfmt with commas", log: `time="` + at + `", ip="192.0.2.1", path="/a"`, want: at + " 192.0.2.1 /a"},
	{name: "logfmt with unquoted spaces", log: "time=17/May/2024:12:05:03 +0200 xff=203.0.113.9, 192.0.2.1 request=GET /a?b=1 HTTP/1.1 ua=A/1 (X, like Y) status=200",
		want: at + ` 192.0.2.1 GET /a?b=1 200 X-Forwarded-For="203.0.113.9, 192.0.2.1" User-Agent="A/1 (X, like Y)"`},
	{name: "logfmt with a mapping", log: "when=1715940303 peer=192.0.2.1 org=7", fields: "time=when ip=peer attr:tenant=org", want: at + ` 192.0.2.1 attr:tenant="7"`},
	{name: "logfmt messages", log: "time=" + at + ` level=info msg="listening" addr=0.0.0.0:80` + "\ntime=" + at + ` level=warn msg=reloaded path=/etc/a`},
	{name: "logfmt around another line", log: `level=info msg="` + strings.ReplaceAll(plain, `"`, `\"`) + `"`, want: plainRecord},
	{name: "logfmt cut in a value", log: logfmtHead + `path="/a b`, want: "!not closed"},
	{name: "logfmt without known keys", log: "a=1 b=2", want: "!no known field"},
	{name: "a message with pairs is not logfmt", log: at + " connection from ip=192.0.2.1 user=ann", want: "!not in a known log format"},
}

func TestFormatOptionChoosesHerokuApp(t *testing.T) {
	t.Parallel()
	got, _ := mustRead(t, routerLine+"\n"+appLine, accesslog.Options{Format: accesslog.Combined})
	if len(got) != 1 || describe(got[0]) != at+" 10.1.2.3 GET /a 200" {
		t.Errorf("got %+v", got)
	}
}

func TestLargeHerokuLogCountsRequestsOnce(t *testing.T) {
	t.Parallel()
	const requests = 3000
	got, s := mustRead(t, strings.Repeat(appLine+"\n", 300)+strings.Repeat(appLine+"\n"+routerLine+"\n", requests), accesslog.Options{})
	if len(got) != requests || s.Skipped != 0 || describe(got[0]) != routerRecord {
		t.Errorf("%+v", s)
	}
}
