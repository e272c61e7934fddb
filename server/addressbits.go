package server

import (
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/policy"
)

// setAddressBits makes the node count an address that a check gives as its key like a request from that address.
func (s *Server) setAddressBits() {
	bits := policy.AddressBits{IPv4: s.cfg.HTTP.IPv4Prefix, IPv6: s.cfg.HTTP.IPv6Prefix}
	(*node.Node)(s.node).Engine().SetAddressBits(bits)
}
