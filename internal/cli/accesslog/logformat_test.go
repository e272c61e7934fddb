package accesslog_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/cli/accesslog/accesslogtest"
)

const (
	proxyManager = `[$time_local] $upstream_cache_status $upstream_status $status - $request_method $scheme $host "$request_uri" ` +
		`[Client $remote_addr] [Length $body_bytes_sent] [Gzip $gzip_ratio] [Sent-to $server] "$http_user_agent" "$http_referer"`
	proxyManagerTail = ` 200 - GET https example.com "/a" [Client 192.0.2.1] [Length 5] [Gzip -] [Sent-to 10.0.0.2] "A/1 (X)" "-"`
	nginxCommon      = `$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent`
	nginxHead        = `$remote_addr [$time_local] `
	apacheHead       = `%h %t `
	lineHead         = "192.0.2.1 " + clf + " "
	headRecord       = at + " 192.0.2.1"
)

type formatCase struct {
	format string
	logCase
}

func formatted(format, log, want string, fields ...string) formatCase {
	return formatCase{format, logCase{log: log, want: want, fields: strings.Join(fields, " ")}}
}

var formatCases = []formatCase{
	formatted(proxyManager, clf+" - 200"+proxyManagerTail+"\n"+clf+" MISS 502, 504 : 200"+proxyManagerTail+"\n"+clf+" - -"+proxyManagerTail,
		strings.Repeat(plainRecord+` host=example.com User-Agent="A/1 (X)"`+"\n", 3)),
	formatted(proxyManager, plain+"\n"+clf+` 200 - GET https example.com "/a"`+"\n2024/05/17 10:05:03 [error] 7#7: *1 failed\n\n",
		`!expected "[" at "192.0.2.1 - -`+"\n"+`!expected $status and then " - " at "GET https`),
	formatted(nginxCommon, plain+` "-"`+"\n"+plain[:50]+"\nhost.example.com"+tail, "!expected $body_bytes_sent at\n!expected $request\n!not an IP address"),
	formatted(nginxCommon, `2001:db8::1 - Ann [ops] Lee `+clf+` "GET /caf\xC3\xA9\x22 HTTP/1.1" 200 5`+"\n"+`192.0.2.1 -  `+clf+` "" 400 0  `,
		at+` 2001:db8::1 GET /café" 200 attr:user="Ann [ops] Lee"`+"\n"+headRecord+" 400"),

	// What the variables mean.
	formatted(`${msec}|${Remote_Addr}|${request_time}s|$http_x_api_key|$cookie_SID|$unknown|$http_user_agent|$sent_http_x_a`,
		"1715940303.250|192.0.2.1|0.250s|k 1|7|a b|A|B/1|x", headRecord+` 250ms X-Api-Key="k 1" Cookie="SID=7" User-Agent="A|B/1"`),
	formatted(`$http_x_forwarded_for $time_iso8601 $request $status`, "203.0.113.9, 192.0.2.1 2024-05-17T05:05:03-05:00 GET /a HTTP/2.0 200",
		plainRecord+` X-Forwarded-For="203.0.113.9, 192.0.2.1"`),
	formatted(`$remote_addr:$remote_port:$time_iso8601:$host`, "2001:db8::1:4000:2024-05-17T12:05:03+02:00:example.com", at+" 2001:db8::1 host=example.com"),
	formatted(nginxHead+`$scheme://$host$request_uri $http_x_a`, lineHead+"https://example.com/a?b=/c 1 2", headRecord+` /a?b=/c host=example.com X-A="1 2"`),
	formatted(nginxHead+`"$uri$is_args$args"`, lineHead+`"/a b%20?c=%20"`+"\n"+lineHead+`"/a"`, headRecord+" /a%20b%2520?c=%20\n"+headRecord+" /a"),
	formatted(`$remote_addr $time_local`, "192.0.2.1 17/May/2024:12:05:03 +0200  \n192.0.2.1 1"+strings.Repeat(" ", 30), headRecord+"\n!expected $time_local"),
	formatted(nginxHead+`$uri $arg_key $arg_b`, lineHead+"/a k%201 -", headRecord+" /a?key=k%201"),
	formatted(nginxHead+`$pipe$request_completion $tenant $a`, lineHead+".OK 7 8", headRecord+` attr:tenant="7" attr:b="8"`, "attr:tenant=$tenant", "attr:b=a"),
	formatted(`$when $who`, at+" 192.0.2.1", headRecord, "time=when", "ip=who"),
	formatted(`[$time_local] "$request"`, clf+` "GET /a HTTP/1.1"`, at+" GET /a", "ip=none"),

	// Values without quotes.
	formatted(nginxHead+`$http_user_agent $http_referer $request_time`, lineHead+"A/1 (X; Y) - 0.250", headRecord+` 250ms User-Agent="A/1 (X; Y)"`),
	formatted(nginxHead+`$http_user_agent $http_cookie`, lineHead+"A/1 a=1\n"+lineHead+"A/1 (X) a=1",
		headRecord+` User-Agent="A/1" Cookie="a=1"`+"\n!ambiguous, because $http_user_agent"),
	formatted(nginxHead+`$http_x_a $http_x_b`, lineHead+"1 2 3", "!ambiguous, because $http_x_a"),
	formatted(nginxHead+`$skip $skip $status`, lineHead+"A/1 (X) a=1 200", headRecord+" 200"),
	formatted(`$remote_addr | $time_local | $request`, "192.0.2.1 | 17/May/2024:12:05:03 +0200 | GET /a HTTP/1.1\nweb-1  | 192.0.2.1 | 17/May/2024:12:05:03 +0200 | -",
		headRecord+" GET /a\n"+headRecord),
	formatted(`$time_iso8601 $host: $remote_addr`, at+" example.com: 192.0.2.1\n2001-02-03T04:05:06Z "+at+" example.com: 192.0.2.1",
		strings.Repeat(headRecord+" host=example.com\n", 2)),
	formatted(`$http_x_key $remote_addr\t$msec\t$http_x_b`, " 192.0.2.1\t1715940303\t", headRecord),

	formatted(`$host $remote_addr $msec $http_x_key`, `{"log":"example.com 192.0.2.1 1715940303 k1\n","stream":"stdout"}`+"\n"+object+"\n"+
		`example.com 192.0.2.1 1715940303 k1 "more"`, headRecord+` host=example.com X-Key="k1"`+"\n!does not match\n!does not match"),

	// Escapes.
	formatted(`log_format j escape=json '{"t":"$time_iso8601","a":"$remote_addr",' '"r":"$request","s":$status,"u":"$http_user_agent"}';`,
		`{"t":"`+at+`","a":"192.0.2.1","r":"GET /a HTTP/1.1","s":200,"u":"\",\"\u001B\\"}`+"\n"+object, plainRecord+` User-Agent="\",\"\x1b\\"`+"\n!does not match"),
	formatted("log_format j escape=json '{\n  \"t\": \"$msec\",\n  \"a\": \"$remote_addr\"\n}';", "{\n  \"t\": \"1715940303\",\n  \"a\": \"192.0.2.1\"\n}\n", headRecord),
	formatted(`log_format raw escape=none '`+nginxHead+`"$http_user_agent" $status';`, lineHead+`"a "b" \x41\" 200`, headRecord+` 200 User-Agent="a \"b\" \\x41\\"`),

	// Apache.
	formatted(`%v:%p %a %{c}a %l %u %t "%m %U%q %H" %>s %D %400,501{User-agent}i %{X-Api-Key}i %{sid}C %{Server}o %{x}^ti 100%%`,
		`example.com:443 192.0.2.1 10.0.0.1 - "" `+clf+` "GET /a b?c=1 HTTP/1.1" 200 1500 - k1 7 Apache - 100%`,
		headRecord+` GET /a%20b?c=1 200 1.5ms host=example.com X-Api-Key="k1" Cookie="sid=7"`),
	formatted(apacheHead+`%T/%D %{dat}e %{TENANT}e`, lineHead+"1/1500000 x 7", headRecord+` 1.5s attr:tenant="7"`, "attr:tenant=%{TENANT}e"),
	formatted(apacheHead+`%{ms}T "%{Referer}i"`, lineHead+`31 "a\"b"`, headRecord+` 31ms Referer="a\"b"`, "duration=%{ms}T"),
	formatted(`%h [%{%d/%b/%Y %T}t.%{msec_frac}t %{%z}t]`, "192.0.2.1 [17/May/2024 12:05:03.250 +0200]", "2024-05-17T10:05:03.25Z 192.0.2.1"),
	formatted(`%{%Y%m%dT%H%M%S}t %h`, "20240517T100503 192.0.2.1\n20241317T100503 192.0.2.1", headRecord+"\n!is not a valid date"),
	formatted(`%h %{%D %r %Z}t`, "192.0.2.1 05/06/24 10:05:03 PM UTC", "2024-05-06T22:05:03Z 192.0.2.1"),
	formatted(`%h %{%c}t %{%j}t`, "192.0.2.1 Mon May  6 10:05:03 2024 127", "2024-05-06T10:05:03Z 192.0.2.1"),
	formatted(`%h %{end:%FT%T%z}t %{begin:sec}t%{usec_frac}t`, "192.0.2.1 2024-05-17T10:05:09+0000 1715940303250000", "2024-05-17T10:05:03.25Z 192.0.2.1"),
	formatted(`%h %{%F %T}t %t`, "192.0.2.1 2024-05-17 12:05:03 "+clf, headRecord),
	formatted(`%h %{end:usec}t %D`, "192.0.2.1 1715940303250000 250000", headRecord+" 250ms"),

	// Several formats.
	formatted("log_format short '"+nginxHead+"$status';\nlog_format other '$status';\nlog_format long '"+nginxCommon+"';\naccess_log /a short;",
		lineHead+"200\n"+plain, headRecord+" 200\n"+plainRecord),
	formatted("main", plain+` "-" "-" "203.0.113.9"`, plainRecord+` X-Forwarded-For="203.0.113.9"`),
	formatted("vhost_combined", "example.com:443 "+plain+` "-" "-"`, plainRecord+" host=example.com"),
	formatted(`"$remote_addr" "[$time_local]" "$request"`, `"192.0.2.1" "`+clf+`" "GET /a HTTP/1.1"`, headRecord+" GET /a"),
}

func withFormat(t *testing.T, format string, fields ...string) accesslog.Options {
	t.Helper()
	o := mapped(t, fields...)
	var err error
	o.LogFormat, err = accesslog.ParseLogFormat([]string{format}, o.Fields)
	if err != nil {
		t.Fatalf("%s: %v", format, err)
	}
	return o
}

func TestLogFormatRecords(t *testing.T) {
	t.Parallel()
	for i, c := range formatCases {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Log(c.format)
			c.check(t, withFormat(t, c.format, strings.Fields(c.fields)...))
		})
	}
}

func TestLogFormatAsUsersPasteIt(t *testing.T) {
	t.Parallel()
	const (
		first, second = `$remote_addr - $remote_user [$time_local] `, `"$request" $status $body_bytes_sent`
		apache        = `%h %l %u %t \"%r\" %>s %b`
	)
	for _, format := range []string{
		nginxCommon,
		nginxCommon + ";",
		" '" + nginxCommon + "'\n",
		"'" + nginxCommon + "';",
		`"` + strings.ReplaceAll(nginxCommon, `"`, `\"`) + `"`,
		"'" + first + "' '" + second + "'",
		first + "'\n    '" + second,
		"short '" + nginxCommon + "'",
		"short escape=default '" + nginxCommon + "';",
		"escape=json '" + nginxCommon + "'",
		"log_format short '" + nginxCommon + "'",
		"\ufeff# The usual; 'short'\r\n  log_format\tshort  \"" + first + "\" # who and when\r\n\t'" + second + "';\r\n",
		"http { log_format short '" + nginxCommon + "'; access_log /var/log/a short; }",
		`log_format short $remote_addr ' - ' $remote_user " [" ${time_local} '] ` + second + "';",
		apache,
		strings.ReplaceAll(apache, `\`, ""),
		`"` + apache + `"`,
		`"` + apache + `" common`,
		`LogFormat "` + apache + `"`,
		"logformat \"%h %l %u %t \\\n" + `\"%r\" %>s %b\n" short`,
		`LogFormat "%{Referer}i -> %U" referer` + "\n" + `LogFormat "` + apache + `" short` + "\nCustomLog /var/log/a short",
		`CustomLog "|/bin/rotatelogs a 86400" "` + apache + `" env=!quiet`,
		"CustomLog ${APACHE_LOG_DIR}/access.log common",
		"common",
	} {
		if got, s, _ := read(t, plain, withFormat(t, format)); len(got) != 1 || describe(got[0]) != plainRecord {
			t.Errorf("%s: %+v, %+v", format, got, s)
		}
	}
}

func TestLogFormatRejects(t *testing.T) {
	t.Parallel()
	for format, want := range map[string]string{
		"":                                      "no variable",
		` -  [] ""`:                             "single quotes",
		"log_format main;":                      "no variable",
		"proxy":                                 `"proxy" is not a known format`,
		"json":                                  "--format json",
		`$remote_addr "$request" $request_time`: "has no time",
		`[$time_local] "$request" "$http_user_agent"`: "has no client",
		nginxHead + "$status$body_bytes_sent":         "nothing separates $status from $body_bytes_sent",
		nginxHead + "$document_root$uri":              "nothing separates $document_root from $uri",
		"%h%u %t":                                     "nothing separates %h from %u",
		nginxHead + "${status":                        `name must follow the $ in "${status"`,
		apacheHead + "%{Referer":                      `"%{Referer" does not start with a directive`,
		apacheHead + "%^[ %r":                         "does not start with a directive",
		"%h %{%b %d %T}t":                             "the time in %{%b %d %T}t has no year",
		"%h %{%F}t":                                   "no hour and minute",
		"%h %{%F %I:%M}t":                             "no AM or PM",
		"%h %{\x1b[2J%T}t":                            `%{\x1b[2J%T}t`,
		"log_format a '" + nginxHead:                  "quotes do not pair up",
		`LogFormat "%h %t "%r" %>s" a`:                "quotes do not pair up",
		nginxHead + "\n$status":                       "line break",
		`[%START_TIME%] "%REQ(:METHOD)%"`:             "only the formats of nginx and Apache",
		"%ci:%cp [%tr] %ft":                           "only the formats of nginx and Apache",
	} {
		if _, err := accesslog.ParseLogFormat([]string{format}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", format, err, want)
		}
	}
}

func TestLogFormatInEveryWrapper(t *testing.T) {
	t.Parallel()
	want := traffic(150) // enough to be parsed in parallel
	for _, w := range accesslogtest.Wrappers {
		got, s := mustRead(t, string(accesslogtest.Log(accesslogtest.Formats[0], want, w)), withFormat(t, "combined"))
		checkCore(t, got, want)
		if s.Skipped != 0 || !slices.Equal(s.Formats, []accesslog.Format{accesslog.Custom}) {
			t.Errorf("%s: %+v", w.Name, s)
		}
	}
}

// Without the bound on its work, the matcher would try more splits than there is time for.
func TestLogFormatGivesUpOnTooManyDelimiters(t *testing.T) {
	t.Parallel()
	o := withFormat(t, nginxHead+strings.Repeat("$skip ", 20)+"$status")
	words := lineHead + strings.Repeat("a ", 41_000)
	logCase{log: words + "200\n" + words + "b\n" + lineHead + strings.Repeat("a ", 20) + "200", want: headRecord + " 200\n!too many delimiters\n!does not match"}.check(t, o)
}

func FuzzLogFormat(f *testing.F) {
	for _, c := range formatCases {
		f.Add(c.format, c.log)
	}
	f.Fuzz(func(t *testing.T, format, log string) {
		if parsed, err := accesslog.ParseLogFormat([]string{format}, nil); err == nil {
			checkAnyLogWith(t, log, accesslog.Options{LogFormat: parsed})
		}
	})
}

// BenchmarkLogFormat reports the time for one line.
func BenchmarkLogFormat(b *testing.B) {
	const lines = 20_000
	log := string(accesslogtest.Log(accesslogtest.Formats[0], traffic(lines)))
	format, _ := accesslog.ParseLogFormat([]string{"combined"}, nil)
	b.ReportAllocs()
	for b.Loop() {
		s, err := accesslog.Read(strings.NewReader(log), accesslog.Options{LogFormat: format}, func(*accesslog.Record) error { return nil })
		if err != nil || s.Requests != lines {
			b.Fatal(s, err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*lines), "ns/line")
}
