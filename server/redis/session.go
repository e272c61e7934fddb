package redis

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// redisVersion is the version whose replies the server gives. Clients choose features by it.
const redisVersion = "8.8.0"

// session is the state that a client sets on its connection.
type session struct {
	resp3                     bool
	database                  int
	name, libName, libVersion string

	// caller is whom tokens identify by password, and authenticated says whether that is anybody.
	caller        *access.Caller
	authenticated bool
	password      token.Digest
	tokens        *access.Table
}

// subject returns the fingerprint of a key that is about to be used.
func (c *conn) subject(key string) limiter.Subject {
	return c.server.keys.Subject(c.server.ctx, c.database, key)
}

// checkToken applies a change of the server's tokens.
func (c *conn) checkToken() {
	if tokens := c.server.tokens.Load(); tokens != c.tokens {
		c.tokens = tokens
		c.caller = tokens.IdentifyDigest(c.password)
		c.authenticated = c.caller.May(access.View)
	}
	if c.authenticated {
		c.authBy = time.Time{}
	}
}

func (c *conn) limits() *clientLimits {
	if c.authenticated {
		return &trusted
	}
	return &anonymous
}

// logIn checks a password. Tokens have no user names, so any name will do.
func (c *conn) logIn(password string) protocol.Failure {
	given := token.Hash(password)
	caller := c.tokens.IdentifyDigest(given)
	if !caller.May(access.View) {
		c.warn("rejected a Redis client's password: it must be one of http.check_tokens or http.auth_tokens, or of http.tokens")
		return "WRONGPASS invalid username-password pair or user is disabled."
	}
	c.password = given
	c.caller = caller
	c.authenticated = true
	return ""
}

func auth(b *batch, args []string) protocol.Failure {
	switch {
	case len(args) > 3:
		return protocol.ErrSyntax
	case len(args) == 2 && b.conn.tokens.Requirement() == access.ForNothing:
		return "ERR AUTH <password> called without any password configured for the default user. " +
			"Are you sure your configuration is correct?"
	}
	f := b.conn.logIn(args[len(args)-1])
	if f == "" {
		b.early.OK()
	}
	return f
}

// hello handles HELLO [version [AUTH user password] [SETNAME name]].
func hello(b *batch, args []string) protocol.Failure {
	c := b.conn
	version := int64(2)
	name := c.name
	if c.resp3 {
		version = 3
	}
	if len(args) > 1 {
		var ok bool
		version, ok = protocol.ParseInt(args[1])
		if !ok {
			return "ERR Protocol version is not an integer or out of range"
		}
		if version != 2 && version != 3 {
			return "NOPROTO unsupported protocol version"
		}
	}
	var password *string
	for rest := args[min(2, len(args)):]; len(rest) > 0; {
		switch {
		case protocol.Is(rest[0], "auth") && len(rest) >= 3:
			password = &rest[2]
			rest = rest[3:]
		case protocol.Is(rest[0], "setname") && len(rest) >= 2:
			if f := setName(&name, "Client names", rest[1]); f != "" {
				return f
			}
			rest = rest[2:]
		default:
			return protocol.Failure("ERR Syntax error in HELLO option '" + protocol.Clip(rest[0]) + "'")
		}
	}
	if password != nil {
		if f := c.logIn(*password); f != "" {
			return f
		}
	}
	if !c.authenticated {
		return "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> " +
			"option can be used to authenticate the client and select the RESP protocol version at the same time"
	}
	w := &b.early
	c.name = name
	c.resp3 = version == 3
	w.RESP3 = version == 3
	w.Pairs(7)
	w.Bulk("server", "redis", "version", redisVersion, "proto")
	w.Integer(version)
	w.Bulk("id")
	w.Integer(c.id)
	w.Bulk("mode", "standalone", "role", "master", "modules")
	w.Array(0)
	return ""
}

// setName stores a name that a client gives itself. what describes it in an error.
func setName(field *string, what, name string) protocol.Failure {
	switch {
	case strings.ContainsFunc(name, func(r rune) bool { return r < '!' || r > '~' }):
		return protocol.Failure("ERR " + what + " cannot contain spaces, newlines or special characters.")
	case len(name) > maxName:
		return protocol.Failure(fmt.Sprintf("ERR %s cannot be longer than %d bytes.", what, maxName))
	}
	*field = strings.Clone(name)
	return ""
}

func quit(b *batch, _ []string) protocol.Failure {
	b.conn.closing = true
	b.early.OK()
	return ""
}

func reset(b *batch, _ []string) protocol.Failure {
	c := b.conn
	c.endTransaction()
	c.session = session{libName: c.libName, libVersion: c.libVersion}
	b.early.RESP3 = false
	c.checkToken()
	b.early.Raw("+RESET\r\n")
	return ""
}

func selectDatabase(b *batch, args []string) protocol.Failure {
	switch n, ok := protocol.ParseInt(args[1]); {
	case !ok:
		return protocol.ErrInteger
	case n < math.MinInt32 || n > math.MaxInt32:
		return "ERR value is out of range, value must between -2147483648 and 2147483647"
	case n < 0 || n >= Databases:
		return "ERR DB index is out of range"
	default:
		b.conn.database = int(n)
	}
	b.early.OK()
	return ""
}

func ping(c *call, args []string) protocol.Failure {
	switch len(args) {
	case 1:
		c.out.Raw("+PONG\r\n")
		return ""
	case 2:
		return echo(c, args)
	}
	return protocol.ErrArity("ping")
}

func echo(c *call, args []string) protocol.Failure {
	c.out.Bulk(args[1])
	return ""
}

// clientArity gives the subcommands of CLIENT. Clients expect the error for an unknown one from
// MAINT_NOTIFICATIONS, as open-source Redis does not have it either.
var clientArity = map[string]int{
	"id": 2, "getname": 2, "info": 2, "help": 2, "setname": 3, "no-evict": 3, "no-touch": 3, "setinfo": 4,
}

func client(b *batch, args []string) protocol.Failure {
	c := b.conn
	w := &b.early
	sub := strings.ToLower(protocol.Clip(args[1]))
	switch arity, known := clientArity[sub]; {
	case sub == "tracking" || sub == "caching":
		return errUnsupported("CLIENT "+strings.ToUpper(sub), "turn off client-side caching")
	case !known:
		return errSubcommand(args)
	case len(args) != arity:
		return protocol.ErrArity("client|" + sub)
	}
	switch sub {
	case "id":
		w.Integer(c.id)
	case "getname":
		if c.name == "" {
			w.Null()
		} else {
			w.Bulk(c.name)
		}
	case "info":
		version := 2
		if c.resp3 {
			version = 3
		}
		w.Verbatim(fmt.Sprintf("id=%d addr=%s laddr=%s name=%s db=%d user=default resp=%d lib-name=%s lib-ver=%s\n",
			c.id, c.socket.RemoteAddr(), c.socket.LocalAddr(), c.name, c.database, version, c.libName, c.libVersion))
	case "help":
		help(w, "CLIENT", "GETNAME", "ID", "INFO", "NO-EVICT", "NO-TOUCH", "SETINFO", "SETNAME")
	default:
		if f := c.setClient(sub, args[2:]); f != "" {
			return f
		}
		w.OK()
	}
	return ""
}

func (c *conn) setClient(sub string, args []string) protocol.Failure {
	switch {
	case sub == "setname":
		return setName(&c.name, "Client names", args[0])
	case sub != "setinfo": // NO-EVICT and NO-TOUCH have nothing to change
		if !protocol.Is(args[0], "on") && !protocol.Is(args[0], "off") {
			return protocol.ErrSyntax
		}
		return ""
	case protocol.Is(args[0], "lib-name"):
		return setName(&c.libName, args[0], args[1])
	case protocol.Is(args[0], "lib-ver"):
		return setName(&c.libVersion, args[0], args[1])
	}
	return protocol.Failure("ERR Unrecognized option '" + protocol.Clip(args[0]) + "'")
}
