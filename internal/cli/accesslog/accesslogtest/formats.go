package accesslogtest

import (
	"cmp"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

// Format is the way in which one server writes its log. Every format keeps a record's address,
// method, target and status, and its time to the second at least.
type Format struct {
	Name string
	// Detected is what the reader reports.
	Detected accesslog.Format
	// Header is the lines that start a file, each with its newline.
	Header string
	// Line returns the line for a record, without a newline.
	Line func(*accesslog.Record) string
}

// Formats has every format. Combined is the first.
var Formats = []Format{
	{"combined", accesslog.Combined, "", combined},
	{"common", accesslog.Combined, "", common},
	{"vhost-combined", accesslog.Combined, "", func(r *accesslog.Record) string { return host(r) + ":443 " + combined(r) }},
	{"nginx-main", accesslog.Combined, "", func(r *accesslog.Record) string {
		return fmt.Sprintf(`%s "%s" rt=%.3f`, combined(r), escape(header(r, "X-Forwarded-For")), r.Duration.Seconds())
	}},
	{"traefik-clf", accesslog.Combined, "", func(r *accesslog.Record) string {
		return fmt.Sprintf(`%s 7 "api@file" "http://10.0.0.2:80" %dms`, combined(r), r.Duration.Milliseconds())
	}},
	{"nginx-json", accesslog.JSON, "", nginxJSON},
	{"caddy", accesslog.JSON, "", caddy},
	{"traefik-json", accesslog.JSON, "", traefikJSON},
	{"envoy-json", accesslog.JSON, "", envoyJSON},
	{"logfmt", accesslog.Logfmt, "", logfmt},
	{"heroku", accesslog.Logfmt, "", heroku},
	{"envoy", accesslog.Envoy, "", envoy},
	{"haproxy", accesslog.HAProxy, "", haproxy},
	{"iis", accesslog.W3C, "#Software: Microsoft Internet Information Services 10.0\n#Version: 1.0\n" +
		"#Fields: date time s-ip cs-method cs-uri-stem cs-uri-query s-port cs-username c-ip cs(User-Agent) sc-status time-taken\n", iis},
	{"cloudfront", accesslog.W3C, "#Version: 1.0\n#Fields: date time x-edge-location sc-bytes c-ip cs-method cs(Host) " +
		"cs-uri-stem sc-status cs(User-Agent) cs-uri-query x-host-header time-taken x-forwarded-for\n", cloudFront},
	{"alb", accesslog.ALB, "", alb},
	table("csv", ','),
	table("csv-semicolon", ';'),
	table("tsv", '\t'),
}

const (
	clfTime    = "02/Jan/2006:15:04:05 -0700"
	milliTime  = "2006-01-02T15:04:05.000Z"
	microTime  = "2006-01-02T15:04:05.000000Z"
	clientPort = 40000
)

func find(fields []accesslog.Field, name string) string {
	for _, f := range fields {
		if f.Name == name {
			return f.Value
		}
	}
	return "-"
}

func header(r *accesslog.Record, name string) string { return find(r.Headers, name) }
func agent(r *accesslog.Record) string               { return header(r, "User-Agent") }
func user(r *accesslog.Record) string                { return find(r.Attrs, "user") }
func host(r *accesslog.Record) string                { return cmp.Or(r.Host, "example.com") }

func request(r *accesslog.Record) string {
	if r.Method == "" {
		return "-"
	}
	return r.Method + " " + r.Target + " HTTP/1.1"
}

// forwardedFor is the header after a proxy has appended its client.
func forwardedFor(r *accesslog.Record) string {
	return strings.TrimPrefix(header(r, "X-Forwarded-For")+", ", "-, ") + r.Addr.String()
}

// encode writes the special and the unprintable bytes of s in hexadecimal, after mark.
func encode(s, special, mark string) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' || strings.IndexByte(special, c) >= 0 {
			fmt.Fprintf(&b, "%s%02X", mark, c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

func escape(s string) string { return encode(s, `"\`, `\x`) }

func jsonString(s string) []byte {
	b, _ := json.Marshal(s) // cannot fail for a string
	return b
}

func common(r *accesslog.Record) string {
	return fmt.Sprintf(`%s - %s [%s] "%s" %03d 512`, r.Addr, escape(user(r)), r.Time.Format(clfTime), escape(request(r)), r.Status)
}

func combined(r *accesslog.Record) string {
	return fmt.Sprintf(`%s "%s" "%s"`, common(r), escape(header(r, "Referer")), escape(agent(r)))
}

func nginxJSON(r *accesslog.Record) string {
	return fmt.Sprintf(`{"time_iso8601":"%s","remote_addr":"%s","remote_user":%s,"host":%s,"request":%s,"status":"%03d",`+
		`"body_bytes_sent":"512","request_time":"%.3f","http_referer":%s,"http_user_agent":%s,"http_x_forwarded_for":%s}`,
		r.Time.Format(time.RFC3339), r.Addr, jsonString(user(r)), jsonString(host(r)), jsonString(request(r)), r.Status,
		r.Duration.Seconds(), jsonString(header(r, "Referer")), jsonString(agent(r)), jsonString(header(r, "X-Forwarded-For")))
}

func caddy(r *accesslog.Record) string {
	headers := map[string][]string{}
	for _, f := range r.Headers {
		headers[f.Name] = append(headers[f.Name], f.Value)
	}
	object, _ := json.Marshal(headers) // cannot fail for strings
	end := r.Time.Add(r.Duration)
	return fmt.Sprintf(`{"level":"info","ts":%d.%06d,"logger":"http.log.access.log0","msg":"handled request","request":{`+
		`"remote_ip":"10.0.0.1","remote_port":"40000","client_ip":"%s","proto":"HTTP/1.1","method":%s,"host":%s,"uri":%s,"headers":%s},`+
		`"bytes_read":0,"user_id":%s,"duration":%.6f,"size":512,"status":%d,"resp_headers":{"Server":["Caddy"],"Content-Type":["text/html"]}}`,
		end.Unix(), end.Nanosecond()/1000, r.Addr, jsonString(r.Method), jsonString(host(r)), jsonString(r.Target), object,
		jsonString(user(r)), r.Duration.Seconds(), r.Status)
}

func traefikJSON(r *accesslog.Record) string {
	var headers strings.Builder
	for _, f := range r.Headers {
		fmt.Fprintf(&headers, `%s:%s,`, jsonString("request_"+f.Name), jsonString(f.Value))
	}
	return fmt.Sprintf(`{"ClientAddr":"%s","ClientHost":"%s","ClientPort":"40000","ClientUsername":%s,"DownstreamContentSize":512,`+
		`"DownstreamStatus":%d,"Duration":%d,"RequestCount":7,"RequestHost":%s,"RequestMethod":%s,"RequestPath":%s,`+
		`"RequestProtocol":"HTTP/1.1","RouterName":"api@file","StartUTC":"%s","entryPointName":"web","level":"info","msg":"",%s"time":"%s"}`,
		netip.AddrPortFrom(r.Addr, clientPort), r.Addr, jsonString(user(r)), r.Status, r.Duration, jsonString(host(r)),
		jsonString(r.Method), jsonString(r.Target), r.Time.UTC().Format(time.RFC3339Nano), &headers, r.Time.Add(r.Duration).Format(time.RFC3339))
}

func envoyJSON(r *accesslog.Record) string {
	return fmt.Sprintf(`{"start_time":"%s","method":%s,"path":%s,"protocol":"HTTP/1.1","response_code":%d,"response_flags":"-",`+
		`"bytes_sent":512,"duration":%d,"x_forwarded_for":%s,"user_agent":%s,"request_id":null,"authority":%s,`+
		`"upstream_host":"10.0.0.2:80","downstream_remote_address":"%s"}`,
		r.Time.UTC().Format(milliTime), jsonString(r.Method), jsonString(r.Target), r.Status, r.Duration.Milliseconds(),
		jsonString(header(r, "X-Forwarded-For")), jsonString(agent(r)), jsonString(host(r)), netip.AddrPortFrom(r.Addr, clientPort))
}

func logfmt(r *accesslog.Record) string {
	return fmt.Sprintf(`ts=%s level=info remote_addr="%s" method=%s host=%s path=%q status=%d duration=%s user=%q user_agent=%q msg="request done"`,
		r.Time.Format(time.RFC3339Nano), r.Addr, r.Method, host(r), r.Target, r.Status, r.Duration, user(r), agent(r))
}

func heroku(r *accesslog.Record) string {
	return fmt.Sprintf(`%s heroku[router]: at=info method=%s path=%q host=%s fwd="%s" dyno=web.1 connect=0ms service=%dms status=%d bytes=512 protocol=https`,
		r.Time.UTC().Format("2006-01-02T15:04:05.000000-07:00"), r.Method, r.Target, host(r), forwardedFor(r), r.Duration.Milliseconds(), r.Status)
}

func envoy(r *accesslog.Record) string {
	return fmt.Sprintf(`[%s] "%s" %d - 0 512 %d 1 "%s" "%s" "-" "%s" "10.0.0.2:80"`,
		r.Time.UTC().Format(milliTime), request(r), r.Status, r.Duration.Milliseconds(), forwardedFor(r), agent(r), host(r))
}

func haproxy(r *accesslog.Record) string {
	return fmt.Sprintf(`%s:%d [%s] web~ api/api1 0/0/0/1/%d %d 512 - - ---- 1/1/0/0/0 0/0 {%s} "%s"`,
		r.Addr, clientPort, r.Time.UTC().Format("02/Jan/2006:15:04:05.000"), r.Duration.Milliseconds(), r.Status,
		encode(agent(r), `"#{|}`, "#"), encode(request(r), `"#`, "#"))
}

func iis(r *accesslog.Record) string {
	word := func(s string) string { return cmp.Or(strings.ReplaceAll(s, " ", "+"), "-") }
	path, query := splitTarget(r)
	return fmt.Sprintf("%s 10.0.0.2 %s %s %s 443 %s %s %s %d %d", r.Time.UTC().Format(time.DateTime), word(r.Method),
		word(path), word(query), word(user(r)), r.Addr, word(agent(r)), r.Status, r.Duration.Milliseconds())
}

func cloudFront(r *accesslog.Record) string {
	const special = " <>\"#%{}|\\^~[]`'"
	path, query := splitTarget(r)
	path = encode(path, special, "%")
	query = encode(query, special, "%")
	return fmt.Sprintf("%s\tFRA2-C1\t512\t%s\t%s\td1.cloudfront.net\t%s\t%03d\t%s\t%s\t%s\t%.3f\t%s",
		r.Time.UTC().Format("2006-01-02\t15:04:05"), r.Addr, cmp.Or(r.Method, "-"), cmp.Or(path, "-"), r.Status,
		encode(agent(r), special, "%"), cmp.Or(query, "-"), host(r), r.Duration.Seconds(), encode(header(r, "X-Forwarded-For"), " ", `\x`))
}

// splitTarget leaves the "?" of an empty query with the path, so that it is not lost.
func splitTarget(r *accesslog.Record) (path, query string) {
	path, query, _ = strings.Cut(r.Target, "?")
	if query == "" {
		return r.Target, ""
	}
	return path, query
}

func alb(r *accesslog.Record) string {
	line := "- - -"
	if r.Method != "" {
		line = r.Method + " https://" + host(r) + ":443" + r.Target + " HTTP/1.1"
	}
	return fmt.Sprintf(`https %s app/api/0123456789abcdef %s:%d 10.0.0.2:80 0.000 %.3f 0.000 %d %[5]d 100 512 "%s" "%s" `+
		`ECDHE-RSA-AES128-GCM-SHA256 TLSv1.2 - "Root=1-00000000-000000000000000000000000" "-" "-" 0 %s "forward" "-" "-"`,
		r.Time.Add(r.Duration).UTC().Format(microTime), r.Addr, clientPort, r.Duration.Seconds(), r.Status,
		escape(line), escape(agent(r)), r.Time.UTC().Format(microTime))
}

func table(name string, delimiter rune) Format {
	row := func(cells ...string) string {
		var b strings.Builder
		w := csv.NewWriter(&b)
		w.Comma = delimiter
		_ = w.WriteAll([][]string{cells}) // cannot fail for a Builder
		return b.String()
	}
	head := row("timestamp", "client_ip", "method", "host", "path", "status", "duration_ms", "user", "user_agent")
	return Format{name, accesslog.CSV, head, func(r *accesslog.Record) string {
		return strings.TrimSuffix(row(r.Time.Format(time.RFC3339Nano), r.Addr.String(), r.Method, host(r), r.Target,
			strconv.Itoa(r.Status), strconv.FormatInt(r.Duration.Milliseconds(), 10), user(r), agent(r)), "\n")
	}}
}
