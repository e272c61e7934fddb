package accesslog

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// parameterPrefix starts the name of a variable that holds a query parameter.
const parameterPrefix = "arg_"

var nginxVariable = regexp.MustCompile(`\$(\{\w+\}|\w+)`)

// nginxShapes lists the variables whose values have a known shape.
var nginxShapes = map[shape][]string{
	shapeTime:    {"time_local", "time_iso8601"},
	shapeAddress: {"remote_addr", "realip_remote_addr", "proxy_protocol_addr", "server_addr"},
	shapeRequest: {"request"},
	shapeNumber: strings.Fields(`status msec request_time request_length body_bytes_sent bytes_sent remote_port server_port
		connection connection_requests pid`),
	shapeWord: strings.Fields(`host http_host server_name request_method scheme server_protocol request_id ssl_protocol
		ssl_cipher request_uri upstream_cache_status`),
	shapeList: strings.Fields(`http_x_forwarded_for proxy_add_x_forwarded_for upstream_addr upstream_status upstream_connect_time
		upstream_header_time upstream_response_time upstream_response_length upstream_bytes_sent upstream_bytes_received`),
	shapeText: strings.Fields(`http_user_agent http_authorization http_cookie http_accept http_accept_encoding http_accept_language
		request_body date_gmt date_local`),
}

// nginxAliases gives a usual name to the variables that have none.
var nginxAliases = map[string]string{
	"document_uri": "uri", "proxy_add_x_forwarded_for": "x_forwarded_for", "proxy_protocol_addr": "real_ip",
	"content_type": "http_content_type", "content_length": "http_content_length",
}

// parseNginx reads the format string of a log_format directive.
func (t *template) parseNginx(s string) error {
	for {
		at := nginxVariable.FindStringIndex(s)
		text := s
		if at != nil {
			text = s[:at[0]]
		}
		if i := strings.IndexByte(text, '$'); i >= 0 {
			return fmt.Errorf("a variable's name must follow the $ in %s, as in $host or ${host}", quote(s[i:]))
		}
		t.addText(text)
		if at == nil {
			return nil
		}
		name := strings.Trim(s[at[0]:at[1]], "${}")
		v := nginxNamed("$"+name, name)
		if n := len(t.variables) - 1; n >= 0 && t.variables[n].name == "is_args" && t.variables[n].after == "" &&
			(v.name == "args" || v.name == "query_string") {
			v.lead = '?' // together they are Apache's %q
			t.variables = t.variables[:n]
		}
		t.add(v)
		s = s[at[1]:]
	}
}

// nginxNamed returns the variable that nginx calls name.
func nginxNamed(written, name string) variable {
	if strings.HasPrefix(name, "cookie_") || strings.HasPrefix(name, parameterPrefix) {
		return variable{written: written, name: name} // these names keep their case
	}
	name = strings.ToLower(name)
	v := variable{written: written, name: cmp.Or(nginxAliases[name], name)}
	for s, names := range nginxShapes {
		if slices.Contains(names, name) {
			v.shape = s
		}
	}
	switch v.name {
	case "request_uri":
		v.lead = '/'
	case "uri":
		v.lead = '/'
		v.decoded = true
	}
	return v
}
