package httpapi

import (
	"github.com/murmurate/murmurate/httpapi/request"
)

// NoProxies means that clients connect directly, so forwarding headers are ignored. It must be the
// only element of TrustedProxies.
const NoProxies = request.NoProxies

// ClientAddressOptions says which proxies a [ClientAddress] trusts.
type ClientAddressOptions = request.ClientAddressOptions

// ClientAddress finds the address of a request's client. It believes forwarding headers only from
// trusted proxies. [request.ClientAddress] has its methods.
type ClientAddress = request.ClientAddress

// NewClientAddress returns a ClientAddress for o. The error lists every invalid option, each
// on a line that starts with the option's name.
func NewClientAddress(o ClientAddressOptions) (*ClientAddress, error) {
	return request.NewClientAddress(o)
}
