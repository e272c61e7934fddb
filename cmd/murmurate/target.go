package main

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/policy"
)

// targetHelp ends the help of the commands that have targetFlags.
const targetHelp = `Instead of KEY you can describe one of the client's requests with --ip, -H, --attr
and the other request flags. The command then acts on the key that the policy
builds from them. Do that if the policy's key has several parts.`

// target selects a client of a policy. It is the body of POST /v1/peek, /v1/reset and
// /v1/overrides/remove. A key is sent in the path instead, which every httpapi.Node serves.
type target struct {
	Policy     string         `json:"policy"`
	Attributes map[string]any `json:"attributes,omitempty"`
	CIDR       string         `json:"cidr,omitempty"`
	All        bool           `json:"all,omitempty"`

	key string
}

// targetFlags are the ways to select a target on the command line.
type targetFlags struct {
	policyName                     string
	ip, method, host, path         string
	headers, attrs, query, cookies []string
	cidr                           string // only if the command has added the flag
	all                            bool   // likewise
}

// add adds --policy and the flags that describe a request.
func (f *targetFlags) add(cmd *cobra.Command, policyUsage string) {
	cmd.Flags().StringVar(&f.policyName, "policy", "", policyUsage)
	f.addRequest(cmd)
}

func (f *targetFlags) addRequest(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.ip, "ip", "", "the request's client `ADDRESS`")
	flags.StringVar(&f.method, "method", "", "the request's `METHOD`")
	flags.StringVar(&f.host, "host", "", "the request's `HOST`")
	flags.StringVar(&f.path, "path", "", "the request's `PATH`")
	flags.StringArrayVarP(&f.headers, "header", "H", nil, "a header of the request, as `'NAME: VALUE'`; can be repeated")
	flags.StringArrayVar(&f.attrs, "attr", nil, "an attribute of the request, as `NAME=VALUE`; can be repeated")
	flags.StringArrayVar(&f.query, "query", nil, "a query parameter of the request, as `NAME=VALUE`; can be repeated")
	flags.StringArrayVar(&f.cookies, "cookie", nil, "a cookie of the request, as `NAME=VALUE`; can be repeated")
}

// target checks the flags and the optional KEY. The result's Policy is empty if --policy is not given.
func (f *targetFlags) target(cmd *cobra.Command, args []string) (t target, err error) {
	if err := refuseEmpty(cmd, "policy", "ip", "method", "host", "path", "cidr"); err != nil {
		return t, err
	}
	t = target{Policy: f.policyName, CIDR: f.cidr, All: f.all}
	t.Attributes, err = f.attributes()
	if err != nil {
		return t, err
	}
	var given []string
	for name, is := range map[string]bool{"KEY": len(args) > 0, "request flags": len(t.Attributes) > 0, "--cidr": f.cidr != "", "--all": f.all} {
		if is {
			given = append(given, name)
		}
	}
	slices.Sort(given)
	switch {
	case len(args) > 1:
		return t, usagef("unexpected argument %q", args[1])
	case len(given) == 0:
		return t, usagef("KEY is missing: give a key, or describe a request with flags such as --ip, -H and --attr")
	case len(given) > 1:
		return t, usagef("%s cannot be combined: give one of them", strings.Join(given, " and "))
	case len(args) == 1:
		t.key = plaintext.PastedKey(args[0])
		return t, checkLookup("KEY", t.key)
	case f.cidr != "":
		if _, err := policy.ParseAddressRange(f.cidr); err != nil {
			return t, usagef("--cidr: %v", err)
		}
	}
	return t, nil
}

// keyedTarget is a target for the routes that take the key in the body.
type keyedTarget struct {
	target
	Key string `json:"key,omitempty"`
}

// keyedTarget is like target, and asks node for the policy if --policy is not given.
func (f *targetFlags) keyedTarget(cmd *cobra.Command, args []string, node *client) (keyedTarget, error) {
	t, err := f.target(cmd, args)
	if err == nil {
		err = t.implyPolicy(cmd.Context(), node)
	}
	return keyedTarget{target: t, Key: t.key}, err
}

// attributes returns the attributes object of the request that the flags describe.
func (f *targetFlags) attributes() (map[string]any, error) {
	all := slices.Concat([]string{f.method, f.host, f.path}, f.headers, f.attrs, f.query, f.cookies)
	if slices.ContainsFunc(all, func(s string) bool { return !utf8.ValidString(s) }) { // JSON would change them
		return nil, usagef("the request flags must be valid UTF-8")
	}
	ip := plaintext.PastedKey(f.ip)
	if addr, err := netip.ParseAddr(ip); ip != "" && (err != nil || addr.Zone() != "") {
		return nil, usagef("--ip must be one IP address without port or zone, such as 203.0.113.9")
	}
	attributes := make(map[string]any)
	for name, value := range map[string]string{"ip": ip, "method": f.method, "host": f.host, "path": f.path} {
		if value != "" {
			attributes[name] = value
		}
	}
	for _, group := range []struct {
		member, flag, separator string
		pairs                   []string
	}{
		{"headers", "header", ":", f.headers}, {"query", "query", "=", f.query}, {"cookies", "cookie", "=", f.cookies},
	} {
		values, err := namedValues(group.flag, group.separator, group.pairs)
		if err != nil {
			return nil, err
		}
		if len(values) > 0 {
			attributes[group.member] = values
		}
	}
	own, err := namedValues("attr", "=", f.attrs)
	for name, value := range own {
		if slices.Contains([]string{"ip", "method", "host", "path", "headers", "query", "cookies"}, name) {
			return nil, usagef("--attr %s: use --%s", name, strings.TrimSuffix(name, "s"))
		}
		attributes[name] = value
	}
	return attributes, err
}

// namedValues reads the values of a repeatable flag. Its errors leave out the values,
// which may be keys.
func namedValues(flag, separator string, pairs []string) (map[string]string, error) {
	values := make(map[string]string)
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, separator)
		if flag == "header" {
			name = http.CanonicalHeaderKey(strings.TrimSpace(name))
			value = strings.Trim(value, " \t")
		}
		switch {
		case name == "" || value == "":
			return nil, usagef("--%s needs a name and a value: write NAME%sVALUE", flag, separator)
		case values[name] != "":
			return nil, usagef("--%s %q is given twice", flag, name)
		case flag == "header" && (name == "Host" || name == "Cookie"):
			return nil, usagef("--header %s: use --%s", name, strings.ToLower(name))
		}
		values[name] = value
	}
	return values, nil
}

// flagsFor returns the flags that give the entries of a policy's key, such as
// "--attr user=VALUE --ip ADDRESS". It is empty if one of them has no flag.
func flagsFor(entries []string) string {
	var flags []string
	for _, entry := range entries {
		source, _, _ := strings.Cut(entry, "|") // the first alternative
		kind, name, _ := strings.Cut(policy.BareSource(source), ":")
		kind, _, _ = strings.Cut(kind, "/") // ip/24
		var flag string
		switch kind {
		case "ip":
			flag = "--ip ADDRESS"
		case "method", "host", "path":
			flag = "--" + kind + " " + strings.ToUpper(kind)
		case "header":
			flag = fmt.Sprintf("-H '%s: VALUE'", name)
		case "attr", "query", "cookie":
			flag = fmt.Sprintf("--%s %s=VALUE", kind, name)
		default:
			return ""
		}
		if !slices.Contains(flags, flag) {
			flags = append(flags, flag)
		}
	}
	return strings.Join(flags, " ")
}
