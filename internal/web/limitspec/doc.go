// Package limitspec turns a limit back into the form of the configuration file and the
// HTTP API.
package limitspec
