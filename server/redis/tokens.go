package redis

import (
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// errKeyOutOfScope is what Redis answers to a key that an ACL forbids. It does not quote the key.
const errKeyOutOfScope protocol.Failure = "NOPERM No permissions to access a key"

// SetTokens replaces the passwords of AUTH. A connection has the new role and scope of its token from its
// next command on. If its token has been removed, it must authenticate again.
func (s *Server) SetTokens(table *access.Table) { s.tokens.Store(table) }

// refusal returns why the client may not send a command, or "". A script can reach only the keys that
// it declares, so those are all that need a look.
func (c *conn) refusal(cmd *command, args []string) protocol.Failure {
	action := cmd.action(args)
	if !c.caller.May(action) {
		return c.noPermission(cmd, c.caller.Refusal(action))
	}
	scope := c.caller.Scope
	switch {
	case scope == nil:
		return ""
	case cmd.flushes(args):
		return c.noPermission(cmd, "it would reach beyond the scope of the token")
	case cmd.name == "murmurate.check":
		// The check has the scope too, but that of the time when it runs. A transaction can have an AUTH before it.
		if err := scope.Check(args[1]); err != nil {
			return protocol.Failure("NOPERM " + err.Error())
		}
		return ""
	}
	for key := range cmd.allKeys(args) {
		if !scope.HasRedisKey(key) {
			c.warnAbout("scope", "refused a Redis key outside the scope of its token: add a pattern such as redis:PREFIX* to the token's policies", "token", c.caller.Name)
			return errKeyOutOfScope
		}
	}
	return ""
}

func (c *conn) noPermission(cmd *command, reason string) protocol.Failure {
	return protocol.Failure("NOPERM User " + c.caller.Name + " has no permissions to run the '" + cmd.name + "' command: " + reason)
}

// action returns what a client must be permitted in order to send the command.
func (cmd *command) action(args []string) access.Action {
	switch {
	case cmd.flags&public != 0:
		return access.Probe
	case cmd.flags&writes != 0, cmd.name == "murmurate.check", cmd.flushes(args):
		return access.Check
	}
	return access.View
}

// flushes reports whether the command deletes the keys or the scripts of all clients.
func (cmd *command) flushes(args []string) bool {
	return cmd.name == "flushdb" || cmd.name == "flushall" || (cmd.name == "script" && protocol.Is(args[1], "flush"))
}
