package accesslog_test

import (
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

const (
	at   = "2024-05-17T10:05:03Z"
	clf  = "[17/May/2024:12:05:03 +0200]"
	tail = ` - - ` + clf + ` "GET /a HTTP/1.1" 200 5`
	// plain is a line in the Common format, and plainRecord its record.
	plain       = "192.0.2.1" + tail
	plainRecord = at + " 192.0.2.1 GET /a 200"

	haproxyHead = `192.0.2.1:40000 [17/May/2024:10:05:03.250] web~ api/s1 `
	envoyHead   = `[2024-05-17T10:05:03.250Z] "POST /a?b=1 HTTP/2" `
	albTail     = ` 10.0.0.2:80 0.001 0.250 0.002 200 200 34 366 "GET https://example.com:443/a?b=1 HTTP/2.0" "curl/8" - - - "Root=1" "-" "-" 0`
)

// logCase is a log and what it must give: one line for each record as describe shows it, then
// one for each unreadable line, with "!" and a part of the reason. Other lines must be ignored.
type logCase struct {
	name, log, want string
	fields          string // mappings, separated by spaces
}

var combinedCases = []logCase{
	{name: "common", log: plain, want: plainRecord},
	{name: "combined", log: plain + ` "https://example.com/" "Agent/1 (X; Y)"`,
		want: plainRecord + ` Referer="https://example.com/" User-Agent="Agent/1 (X; Y)"`},
	{name: "virtual host", log: "example.com:443 " + plain, want: plainRecord + " host=example.com:443"},
	{name: "virtual host is an address", log: "10.0.0.9:80 " + plain, want: plainRecord + " host=10.0.0.9:80"},
	{name: "IPv6", log: "2001:db8::80" + tail + "\nfe80::1%eth0" + tail + "\n[2001:db8::1]:443" + tail + "\n::ffff:192.0.2.1" + tail,
		want: at + " 2001:db8::80 GET /a 200\n" + at + " fe80::1 GET /a 200\n" + at + " 2001:db8::1 GET /a 200\n" + plainRecord},
	{name: "unix socket", log: "unix:" + tail, want: at + " GET /a 200"},
	{name: "list of clients", log: "203.0.113.9, 192.0.2.1" + tail, want: plainRecord + ` X-Forwarded-For="203.0.113.9, 192.0.2.1"`},
	{name: "user with spaces and brackets", log: `192.0.2.1 - Ann [ops] Lee ` + clf + ` "GET /a HTTP/1.1" 200 5`,
		want: plainRecord + ` attr:user="Ann [ops] Lee"`},
	{name: "user that looks like a time", log: `192.0.2.1 - x [1] y ` + clf + ` "GET /a HTTP/1.1" 200 5`,
		want: plainRecord + ` attr:user="x [1] y"`},
	{name: "user that looks like an address", log: `192.0.2.1 - 203.0.113.9 - - ` + clf + ` "GET /a HTTP/1.1" 200 5`,
		want: plainRecord + ` attr:user="203.0.113.9 - -"`},
	{name: "empty user", log: `192.0.2.1 - "" ` + clf + ` "GET /a HTTP/1.1" 200 5`, want: plainRecord},
	{name: "escapes", log: `192.0.2.1 - - ` + clf + ` "GET /caf\xc3\xA9\x22 HTTP/1.1" 200 - "a\\" "b \" c\td"`,
		want: at + ` 192.0.2.1 GET /café" 200 Referer="a\\" User-Agent="b \" c\td"`},
	{name: "no request", log: `192.0.2.1 - - ` + clf + ` "-" 408 0 "-" "-"`, want: at + " 192.0.2.1 408"},
	{name: "TLS handshake", log: `192.0.2.1 - - ` + clf + ` "\x16\x03\x01 /\x01" 400 0`, want: at + " 192.0.2.1 400"},
	{name: "space in the target", log: `192.0.2.1 - - ` + clf + ` "GET /a b HTTP/1.1" 400 0`, want: at + " 192.0.2.1 GET /a b 400"},
	{name: "absolute URL", log: `192.0.2.1 - - ` + clf + ` "GET http://example.com?q HTTP/1.1" 200 0`,
		want: at + " 192.0.2.1 GET /?q 200 host=example.com"},
	{name: "nginx main", log: plain + ` "-" "-" "203.0.113.9, 10.0.0.1" 0.250`,
		want: plainRecord + ` 250ms X-Forwarded-For="203.0.113.9, 10.0.0.1"`},
	{name: "ingress-nginx", log: plain + ` "-" "-" 412 0.250 [api-80] [] 10.0.0.2:80 5 0.248 200 9f3c`, want: plainRecord + " 250ms"},
	{name: "pairs", log: plain + ` "-" "-" rt=0.250 urt="0.1, 0.2" host="example.com" time=9 ip=10.0.0.2 x_api_key="k 1"`,
		want: plainRecord + ` 250ms host=example.com X-Api-Key="k 1"`},
	{name: "a labeled number is no duration", log: plain + ` "-" "-" urt=0.100 1234`, want: plainRecord},
	{name: "Traefik", log: plain + ` "-" "-" 12 "api@file "http://10.0.0.2:80" 31ms`, want: plainRecord + " 31ms"},
	{name: "unclosed user agent", log: plain + ` "-" "Agent/1`, want: plainRecord + ` User-Agent="Agent/1"`},
	{name: "mapped extras", log: plain + ` "-" "-" 1500 "k1" real=203.0.113.9`, fields: "duration=extra1:us header:x-api-key=extra2 ip=real",
		want: at + ` 203.0.113.9 GET /a 200 1.5ms X-Api-Key="k1"`},
	{name: "host name", log: "crawler.example.com" + tail, want: `!the client "crawler.example.com" is not an IP address`},
	{name: "host name as an attribute", log: "crawler.example.com" + tail, fields: "ip=none attr:client=remote_addr",
		want: at + ` GET /a 200 attr:client="crawler.example.com"`},
	{name: "invalid address", log: "192.0.2.256" + tail, want: "!not an IP address"},
	{name: "invalid day", log: strings.Replace(plain, "17/May", "31/Apr", 1), want: `!the time "31/Apr/2024:12:05:03 +0200" is not`},
	{name: "cut in the request", log: `192.0.2.1 - - ` + clf + ` "GET /a`, want: "!ends before the status"},
	{name: "two lines run together", log: `203.0.113.9 - - [17/May/2024:10:0` + plain, want: "!the time"},
}

var proxyCases = []logCase{
	{name: "HAProxy", log: haproxyHead + `0/0/1/30/+31 200 5 sid=7 - ---- 1/1/0/0/0 0/0 {a#7Cb {c|k1} {text/html} "GET /a#22 HTTP/1.1" 0/0 -/TLSv1.3`,
		fields: "header:User-Agent=capture1 attr:key=capture2",
		want:   `2024-05-17T10:05:03.25Z 192.0.2.1 GET /a" 200 31ms User-Agent="a|b {c" Cookie="sid=7" attr:key="k1"`},
	{name: "HAProxy with IPv6 and a bad request",
		log:  `2001:db8::1:8080 [17/May/2024:10:05:03.000] web web/<NOSRV> -1/-1/-1/-1/0 400 0 - - PR-- 1/1/0/0/0 0/0 "<BADREQ>"`,
		want: at + " 2001:db8::1 400"},
	{name: "HAProxy with HTTP/2", log: haproxyHead + `0/0/1/30/31 -1 0 - - CD-- 1/1/0/0/0 0/0 "GET https://example.com/a HTTP/2.0"`,
		want: "2024-05-17T10:05:03.25Z 192.0.2.1 GET /a 31ms host=example.com"},
	{name: "HAProxy's messages", log: "Proxy web started.\nServer api/s1 is DOWN, reason: timeout\n" +
		"192.0.2.1:1 [17/May/2024:10:05:03.250] web/1: SSL handshake failure\n" + haproxyHead + "0/0/5 212 -- 0/0/0/0/3 0/0",
		want: "!option httplog"},
	{name: "Envoy", log: envoyHead + `204 - 154 0 226 100 "203.0.113.9,192.0.2.1" "a "b"/1" "id1" "example.com" "10.0.0.2:80"`,
		want: `2024-05-17T10:05:03.25Z 192.0.2.1 POST /a?b=1 204 226ms host=example.com ` +
			`X-Forwarded-For="203.0.113.9,192.0.2.1" User-Agent="a \"b\"/1" X-Request-Id="id1"`},
	{name: "Envoy without a client", log: envoyHead + `0 DC 0 0 0 - "-" "-" "-" "-" "-"`, want: "2024-05-17T10:05:03.25Z POST /a?b=1"},
	{name: "Istio", log: envoyHead + `200 - via_upstream - "-" 0 135 4 3 "203.0.113.9" "-" "-" "api" "10.0.0.2:80" inbound|80|| ` +
		`127.0.0.6:1 10.0.0.2:80 192.0.2.1:40000 - default`,
		want: `2024-05-17T10:05:03.25Z 192.0.2.1 POST /a?b=1 200 4ms host=api X-Forwarded-For="203.0.113.9"`},
	{name: "Envoy with other fields", log: envoyHead + `200 - 5 "10.0.0.2:80"`, want: "!default format"},
	{name: "ALB", log: "h2 2024-05-18T00:00:00.100000Z app/a/1 192.0.2.1:40000" + albTail + ` 2024-05-17T23:59:59.847000Z "forward"`,
		want: `2024-05-17T23:59:59.847Z 192.0.2.1 GET /a?b=1 200 253ms host=example.com User-Agent="curl/8"`},
	{name: "old ALB with IPv6", log: "https 2024-05-17T10:05:03.000000Z app/a/1 2001:db8::1:4000" + albTail,
		want: at + ` 2001:db8::1 GET /a?b=1 200 253ms host=example.com User-Agent="curl/8"`},
}

var jsonCases = []logCase{
	{name: "nginx", log: `{"msec":"1715940303.250","time_local":"17/May/2024:10:05:03 +0000","remote_addr":"192.0.2.1","remote_user":"",` +
		`"uri":"/index.php","request":"GET /a?b HTTP/1.1","status":200,"request_time":0.250,"upstream_status":,"host":"h",` +
		`"http_host":"example.com","http_x_api_key":"k\x221","cookie_sid":"7","sent_http_etag":"e"}`,
		want: at + ` 192.0.2.1 GET /a?b 200 250ms host=example.com X-Api-Key="k\"1" Cookie="sid=7"`},
	{name: "nginx with a separate query", log: `{"time":"` + at + `","ip":"192.0.2.1","request_method":"GET","uri":"\/a","args":"b=1"}`,
		want: at + " 192.0.2.1 GET /a?b=1"},
	{name: "Caddy", log: `{"level":"info","ts":1715940303.5,"logger":"http.log.access","msg":"handled request","request":{` +
		`"remote_ip":"10.0.0.1","client_ip":"192.0.2.1","method":"GET","host":"example.com","uri":"/a","headers":{"Cookie":["REDACTED"],` +
		`"Authorization":[],"X-Tag":["a","\u00e9\ud83d\ude00"]}},"user_id":"ann","duration":0.5,"status":200,"resp_headers":{"Server":["Caddy"]}}`,
		want: plainRecord + ` 500ms host=example.com X-Tag="a" X-Tag="é😀" attr:user="ann"`},
	{name: "Caddy's other messages", log: `{"level":"info","ts":1715940303,"msg":"admin endpoint started","address":"localhost:2019"}` + "\n" +
		`{"level":"info","ts":1715940303,"logger":"admin.api","msg":"received request","method":"POST","uri":"/load","remote_ip":"127.0.0.1"}` + "\n" +
		`{"level":"error","ts":1715940303,"logger":"http.log.error","msg":"refused","request":{"client_ip":"192.0.2.1","uri":"/"},"status":502}`},
	{name: "Traefik", log: `{"ClientAddr":"10.0.0.1:1","ClientHost":"192.0.2.1","ClientUsername":"-","DownstreamStatus":200,"Duration":1500000,` +
		`"OriginStatus":404,"RequestMethod":"GET","RequestPath":"/a","StartUTC":"` + at + `","level":"info","msg":"",` +
		`"request_X-Api-Key":"k1","downstream_Server":"s","time":"2024-05-17T10:05:04Z"}`,
		want: plainRecord + ` 1.5ms X-Api-Key="k1"`},
	{name: "Envoy", log: `{"duration":31,"start_time":"` + at + `","method":"GET","path":"/a","response_code":200,"user_agent":null,` +
		`"x-forwarded-for":"203.0.113.9, 192.0.2.1"}`,
		want: plainRecord + ` 31ms X-Forwarded-For="203.0.113.9, 192.0.2.1"`},
	{name: "generic names", log: `{ "@timestamp" : 1715940303000, "client": {"ip": "192.0.2.1"}, "http": {"request": {"method": "GET"}},` +
		` "url.path": "/a", "statusCode": "200", "latency_ms": 2.5, "tags": [[], {}] },`,
		want: plainRecord + " 2.5ms"},
	{name: "a duration without a unit is left out", log: `{"time":"` + at + `","ip":"192.0.2.1","duration":31}`, want: at + " 192.0.2.1"},
	{name: "a time named requestTime", log: `{"requestTime":"17/May/2024:10:05:03 +0000","ip":"192.0.2.1"}`, want: at + " 192.0.2.1"},
	{name: "mapping", log: `{"when":1715940303,"ip":"10.0.0.1","peer":{"a":"192.0.2.1"},"r":"GET /a HTTP/1.1","c":200,"took":31,` +
		`"org":{"id":7},"key":"k1","x_api_key":"other","at":"example.com"}`,
		fields: "time=when ip=peer.a path=r status=c duration=took:ms attr:tenant=org.id header:X-API-Key=key host=at",
		want:   plainRecord + ` 31ms host=example.com X-Api-Key="k1" attr:tenant="7"`},
	{name: "mapped time", log: `{"t":1715940303,"ip":"192.0.2.1","address":"x"}`, fields: "time=t", want: at + " 192.0.2.1"},
	{name: "trailing comma", log: `{"time":"` + at + `","ip":"192.0.2.1",}`, want: at + " 192.0.2.1"},
	{name: "array", log: `[{"time":"` + at + `","ip":"192.0.2.1"}]`, want: at + " 192.0.2.1"},
	{name: "an application's event", log: `{"time":"` + at + `","level":"info","request_id":"7"}`, want: "!no known field"},
	{name: "no time", log: `{"ip":"192.0.2.1","request_time":0.250}`, want: "!--field time="},
	{name: "no known field", log: `{"time":"` + at + `","who":"192.0.2.1"}`, want: "!--field ip="},
	{name: "incomplete", log: `{"time":"` + at + `","ip":"192.0.2.1`, want: "!incomplete"},
	{name: "two objects", log: `{"time":"` + at + `","ip":"192.0.2.1"}{"a":1}`, want: "!invalid JSON at byte 49"},
	{name: "deep nesting", log: `{"a":` + strings.Repeat("[", 5000), want: "!invalid JSON"},
}

var tableCases = []logCase{
	{name: "IIS, with a change of fields", log: "#Software: IIS\n#Fields: date time c-ip cs-method cs-uri-stem cs-uri-query cs(User-Agent) sc-status time-taken\n" +
		"2024-05-17 10:05:03 192.0.2.1 GET /a b=1+2 Agent/1+(X) 200 31\n#Fields: c-ip s-ip date time cs-username\n" +
		"192.0.2.1 10.0.0.2 2024-05-17 10:05:03 CORP\\ann\n192.0.2.1 10.0.0.2 2024-05-17",
		want: at + ` 192.0.2.1 GET /a?b=1+2 200 31ms User-Agent="Agent/1 (X)"` + "\n" + at + ` 192.0.2.1 attr:user="CORP\\ann"` +
			"\n!has 3 fields, and #Fields names 5"},
	{name: "CloudFront", log: "#Fields: date time x-edge-location c-ip cs(Host) cs-uri-stem cs(User-Agent) x-host-header time-taken x-forwarded-for\n" +
		"2024-05-17\t10:05:03\tFRA2\t192.0.2.1\td1.cloudfront.net\t/a%2520b\tA%20(+b)\texample.com\t0.250\t10.0.0.1,\\x2010.0.0.2",
		want: at + ` 192.0.2.1 /a%20b 250ms host=example.com User-Agent="A (+b)" X-Forwarded-For="10.0.0.1, 10.0.0.2"`},
	{name: "CloudFront encodes every value once", log: "#Fields: date time c-ip cs-uri-stem cs-uri-query cs(Cookie) cs(Referer) x-edge-location\n" +
		"2024-05-17\t10:05:03\t192.0.2.1\t/a%2520b/%7Eann/caf%C3%A9%252F\tq=a%2520b&r=%2526%5B%5D\ta=%2522;%20b=%5Cx41\thttps://h/%2520\tFRA2",
		fields: "attr:from=cs(Referer)",
		want:   at + ` 192.0.2.1 /a%20b/~ann/café%2F?q=a%20b&r=%26[] Cookie="a=%22; b=\\x41" Referer="https://h/%20" attr:from="https://h/%20"`},
	{name: "CloudFront leaves other escapes to the client", log: "#Fields: date time c-ip cs-uri-stem cs-uri-query fle-status\n" +
		"2024-05-17\t10:05:03\t192.0.2.1\t/a%2Fb%2520\tq=1%262&r=100%\t-", want: at + " 192.0.2.1 /a%2Fb%20?q=1%262&r=100%"},
	{name: "CloudFront in JSON", log: `{"date":"2024-05-17","time":"10:05:03","c-ip":"192.0.2.1","cs-uri-stem":"/a%2520b","cs-uri-query":"q=a%2520b",` +
		`"cs(User-Agent)":"A%20B","time-taken":"0.250","x-edge-request-id":"id"}` + "\n" + `{"time":"` + at + `","ip":"192.0.2.1","path":"/a%2520b"}`,
		want: at + ` 192.0.2.1 /a%20b?q=a%20b 250ms User-Agent="A B"` + "\n" + at + " 192.0.2.1 /a%2520b"},
	{name: "other W3C logs keep the target as it is", log: "#Fields: date time c-ip cs-uri-stem cs-uri-query x-edge-location\n" +
		"#Fields: date time c-ip cs-uri-stem cs-uri-query\n" +
		"2024-05-17 10:05:03 192.0.2.1 /a%2520b q=a%2520b\n2024-05-17\t10:05:03\t192.0.2.1\t/a%20b\tq=a%20b",
		want: at + " 192.0.2.1 /a%2520b?q=a%2520b\n" + at + " 192.0.2.1 /a%20b?q=a%20b"},
	{name: "CSV", log: "Client IP,Timestamp,URL,User Agent\n192.0.2.1," + at + ",https://example.com/a,\"one, \"\"two\"\"\r\n\r\nthree\"\n" +
		" 192.0.2.2 , " + at + " , /b ,,\n,,,\n",
		want: at + ` 192.0.2.1 /a host=example.com User-Agent="one, \"two\"\n\nthree"` + "\n" + at + " 192.0.2.2 /b"},
	{name: "CSV from a spreadsheet", log: "sep=;\nRequests in May\n;;;\nDate;Time;IP;Duration (s);\r\n17.05.2024;10:05:03;192.0.2.1;0,25;",
		want: at + " 192.0.2.1 250ms\n!not in a known log format"},
	{name: "CSV with carriage returns", log: "time,ip\r" + at + ",192.0.2.1\r" + at + ",192.0.2.2\r", want: at + " 192.0.2.1\n" + at + " 192.0.2.2"},
	{name: "CSV files joined", log: "time,ip\n" + at + ",192.0.2.1\n\ufeffip\ttime\n192.0.2.2\t" + at, want: at + " 192.0.2.1\n" + at + " 192.0.2.2"},
	{name: "CSV with a mapping", log: "Wann,Wer,Kunde\n" + at + ",192.0.2.1,7", fields: "time=wann ip=Wer attr:tenant=Kunde",
		want: at + ` 192.0.2.1 attr:tenant="7"`},
	{name: "a row of column names is data", log: "time,ip,user,path\nyesterday,192.0.2.1,time,/a\n" + at + ",192.0.2.1,ip,/a",
		want: at + ` 192.0.2.1 /a attr:user="ip"` + "\n!the time \"yesterday\""},
	{name: "an open quote takes no other row", log: "time,ip,path\n" + at + ",192.0.2.1,\"/a\n" + at + ",192.0.2.2,/b\n" + at + ",192.0.2.3,/c\"",
		want: at + " 192.0.2.2 /b\n" + at + " 192.0.2.3 /c\"\n!not closed"},
	{name: "CSV with a stray NUL", log: "time,method,ip\n" + at + ",GET\x00,192.0.2.1", want: at + " 192.0.2.1 GET"},
	{name: "CSV with too many columns", log: "time,ip\n" + at + ",192.0.2.1,x", want: "!has 3 columns, and the header 2"},
	{name: "CSV without a time", log: "when,ip,path\n", want: "!--field time=COLUMN"},
	{name: "CSV with only a time", log: "time,who\n", want: "!--field ip=COLUMN"},
}

var wrapperCases = []logCase{
	{name: "syslog", log: strings.Join([]string{
		"<190>May 17 10:05:03 nginx: ",
		`<190>1 2024-05-17T10:05:03Z web1 nginx 7 - [a b="x\"] y"][c] ` + "\ufeff",
		"<190>1 - - - - - - ",
		"May 17 10:05:03.123456 2001:db8::9 docker/web[7]: ",
		"Fri 2024-05-17 10:05:03 UTC web1 nginx[7]: ",
		"1715940303.123456 web1 nginx[7]: ",
		"\x1b[36mweb_1  |\x1b[0m ",
		"web-1 | 2024-05-17T10:05:03.1Z May  7 10:05:03 web1 nginx: ", "",
	}, plain+"\n"), want: strings.Repeat(plainRecord+"\n", 8)},
	{name: "an IPv6 address is no syslog tag", log: at + " 2001:db8::" + tail, want: at + " 2001:db8:: GET /a 200"},
	{name: "messages", log: "-- Boot 0123 --\n2024/05/17 10:05:03 [error] 7#7: *1 open() failed\nweb-1  |\n\n  \n"},
	{name: "CRI with two streams", log: at + " stdout P 192.0.2.1 \n" + at + " stderr F 192.0.2.2" + tail + "\n" + at + " stdout F" + tail,
		want: at + " 192.0.2.2 GET /a 200\n" + plainRecord},
	{name: "CRI without the last part", log: at + " stdout P " + plain, want: "!ends within a line"},
	{name: "Docker's parts", log: `{"log":"{\"pad\":\"` + strings.Repeat("x", 16<<10-8) + `","stream":"stdout"}` + "\n" +
		`{"log":"\",\"ip\":\"192.0.2.1\",\"ts\":1715940303}\r\n","stream":"stdout"}`, want: at + " 192.0.2.1"},
	{name: "journalctl -o json", log: `{"_HOSTNAME":"web1","MESSAGE":"` + strings.ReplaceAll(plain, `"`, `\"`) + `"}`, want: plainRecord},
	{name: "a shipper's fields", log: `{"@timestamp":"2001-01-01T00:00:00Z","level":"info","host":"web1","path":"/var/log/a","message":"` +
		strings.ReplaceAll(plain, `"`, `\"`) + `"}`, want: plainRecord},
	{name: "padding after a crash", log: "192.0.2.9 - - [17/M\x00\x00\x00" + plain + "\n\x00\x00", want: plainRecord},
	{name: "binary junk", log: "\xff\xfe\x00\x01 a\x00b\n" + plain, want: plainRecord + "\n!not in a known"},
}

func allCases() (all []logCase) {
	for _, cases := range [][]logCase{combinedCases, proxyCases, jsonCases, arrayCases, logfmtCases, tableCases, wrapperCases} {
		all = append(all, cases...)
	}
	return all
}

func TestExactRecords(t *testing.T) {
	for _, c := range allCases() {
		t.Run(c.name, func(t *testing.T) { c.check(t, mapped(t, strings.Fields(c.fields)...)) })
	}
}

func (c logCase) check(t *testing.T, o accesslog.Options) {
	t.Helper()
	records, s, _ := read(t, c.log, o)
	var got []string
	for _, r := range records {
		got = append(got, describe(r))
	}
	for _, bad := range s.Unreadable {
		got = append(got, "!"+bad.Reason)
	}
	want := strings.FieldsFunc(c.want, func(r rune) bool { return r == '\n' })
	ok := len(got) == len(want) && len(s.Warnings) == 0
	for i := 0; ok && i < len(want); i++ {
		ok = got[i] == want[i] || (got[i][0] == '!' && want[i][0] == '!' && strings.Contains(got[i], want[i][1:]))
	}
	if !ok {
		t.Errorf("got:\n%s\nwant:\n%s\nwarnings: %q", strings.Join(got, "\n"), c.want, s.Warnings)
	}
}

func TestParseMappingsRejects(t *testing.T) {
	for args, want := range map[string]string{
		"ip":                    "expected NAME=FIELD",
		"ip=":                   "expected NAME=FIELD",
		"address=a":             `unknown name "address"`,
		"header:=a":             "unknown name",
		"attr:=a":               "unknown name",
		"duration=d:min":        `unknown unit "min"`,
		"time=none":             "cannot be left out",
		"header:A=a header:a=b": "header:A is mapped twice",
	} {
		if _, err := accesslog.ParseMappings(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
	if _, err := accesslog.ParseFormat("xml"); err == nil {
		t.Error("ParseFormat accepted xml")
	}
	if _, err := accesslog.ParseDateOrder("ydm"); err == nil {
		t.Error("ParseDateOrder accepted ydm")
	}
}
