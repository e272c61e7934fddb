package redis

import (
	"bytes"
	"math"
	"slices"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/datatype"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// maxNotices bounds the bytes in which a script's problems are reported to the receiving node.
const maxNotices = 128

const errUndeclared protocol.Failure = "ERR Script attempted to access a key that is not in KEYS; pass every key that it uses as a key argument"

// host runs the commands that a script calls. It implements lua.Host.
type host struct {
	machine  *machine
	keys     []string
	readOnly bool
	// notices are records of the problems that the script has met, even if it hid them.
	notices []byte

	// These belong to the current call.
	scanned int
	slots   []int
	part    []string
}

func (h *host) Call(out *protocol.Writer, args []string) (bytesScanned int) {
	from := len(out.Buf)
	h.scanned = 0
	h.slots = h.slots[:0]
	if f := h.call(out, args); f != "" {
		out.Buf = out.Buf[:from]
		out.Fail(f)
	}
	h.machine.work += h.scanned
	return h.scanned
}

func (h *host) call(out *protocol.Writer, args []string) protocol.Failure {
	cmd := lookup(args[0])
	switch {
	case cmd == nil:
		h.notify(recordUnsupported, protocol.Clip(args[0]))
		return unsupported(args[:1])
	case !cmd.accepts(args):
		return "ERR Wrong number of args calling Redis command from script"
	case cmd.run == nil:
		h.notify(recordUnsupported, cmd.name)
		return protocol.Failure("ERR This Redis command is not allowed from script: '" + cmd.name + "'")
	case h.readOnly && cmd.flags&writes != 0:
		return "ERR Write commands are not allowed from read-only scripts."
	case cmd.join != nil:
		return h.callEach(out, cmd, args)
	}
	keys, _ := cmd.keys(args) // only those of scripts can be invalid
	if !h.resolve(keys, 1) {
		return errUndeclared
	}
	h.scanned += arithmeticWork(cmd, args)
	if cmd.flags&scans != 0 {
		h.scanned += datatype.Work(&h.machine.program.Values[h.slots[0]], cmd.name, args)
	}
	if h.machine.quick && h.scanned > quickWork {
		// A script pays after a command, which is too late if that holds the table's lock for long.
		// This charge ends the quick run before the script can see the error.
		h.scanned = math.MaxInt32 / 2
		return errBusy
	}
	return h.machine.invoke(out, cmd, args, h.slots)
}

// callEach runs a command with a join.
func (h *host) callEach(out *protocol.Writer, cmd *command, args []string) protocol.Failure {
	from := len(out.Buf)
	width := cmd.keyStep()
	switch {
	case (len(args)-1)%width != 0:
		return protocol.ErrArity(cmd.name)
	case !h.resolve(args[1:], width):
		return errUndeclared
	}
	for i := range h.slots {
		h.part = append(append(h.part[:0], cmd.name), args[1+i*width:][:width]...)
		if f := h.machine.invoke(out, cmd, h.part, h.slots[i:i+1]); f != "" {
			return f
		}
		if size := len(out.Buf) - from; size > keyspace.MaxReplyBytes {
			h.scanned += size
			return errTooLarge
		}
	}
	cmd.join(out, from, len(h.slots))
	return ""
}

// resolve sets h.slots for every step-th of args. It reports false if one is not in KEYS.
func (h *host) resolve(args []string, step int) bool {
	for at := 0; at < len(args); at += step {
		i := at // scripts often pass unpack(KEYS)
		if i >= len(h.keys) || h.keys[i] != args[at] {
			i = slices.Index(h.keys, args[at])
			h.scanned += 4 * len(h.keys)
		}
		if i < 0 {
			h.notify(recordUndeclared, "")
			return false
		}
		h.slots = append(h.slots, h.machine.slots[i])
	}
	return true
}

// notify adds a notice, unless it is a repetition.
func (h *host) notify(kind record, content string) {
	if n := len(h.notices); n < maxNotices {
		h.notices = appendRecord(h.notices, kind, content)
		if bytes.Contains(h.notices[:n], h.notices[n:]) {
			h.notices = h.notices[:n]
		}
	}
}
