// Package protocol writes the replies of the Redis protocol, and reads the arguments of commands
// as Redis does.
package protocol
