package client

import (
	"fmt"
	"os"
	"strings"

	"github.com/murmurate/murmurate/internal/base/plaintext"
)

const (
	serverVariable = "MURMURATE_SERVER"
	tokenVariable  = "MURMURATE_TOKEN_FILE" //nolint:gosec // the name of a variable
)

// readEnvironment fills in the addresses and the token of options that have no addresses. The token
// belongs to the nodes that the environment names, so other addresses must never get it.
func (o *Options) readEnvironment() error {
	server := os.Getenv(serverVariable)
	if len(o.Addresses) > 0 || server == "" {
		return nil
	}
	o.Addresses = strings.Split(server, ",")
	for _, address := range o.Addresses {
		if parseAddress(strings.TrimSpace(address), o.TLS != nil) == nil { // not quoted, because it may contain a password
			return fmt.Errorf("client: %s must have URLs such as http://127.0.0.1:7380, or HOST:PORT, separated by commas", serverVariable)
		}
	}

	file := os.Getenv(tokenVariable)
	if o.Token != "" || file == "" {
		return nil
	}
	data, err := os.ReadFile(file) //nolint:gosec // the operator names the file
	if err != nil {
		return fmt.Errorf("client: %s: cannot read the token: %w", tokenVariable, err)
	}
	token, err := plaintext.Decode(data)
	if err != nil {
		return fmt.Errorf("client: %s: cannot read the token: %w", tokenVariable, err)
	}
	o.Token = string(token)
	return nil
}
