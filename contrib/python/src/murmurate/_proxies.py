"""Reads forwarding headers as a node without http.trusted_proxies does. See httpapi/request."""

import os
import re
import sys
from collections.abc import Iterable
from ipaddress import ip_address, ip_network

from ._keys import parse_address

FORWARDED_FOR = "x-forwarded-for"

_FORWARDING_HEADERS = (FORWARDED_FOR, "forwarded", "x-real-ip")
_FOR_PARAMETER = re.compile(r'(?:^|;)\s*for="?([^";]*)', re.IGNORECASE)
_IPV4_BYTES = 4
_LOOPBACK_NETWORK = 127
_IPV6_LOOPBACK = ip_address("::1").packed
_INTERNAL_NETWORKS = [
    *map(ip_network, ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7")),
    *map(ip_network, ("127.0.0.0/8", "::1", "169.254.0.0/16", "fe80::/10")),
    ip_network("100.64.0.0/10"),  # carriers, Tailscale, and the pods of many Kubernetes clusters
]

_Lines = Iterable[tuple[str, str]]


def is_loopback(text: str | None) -> bool:
    address = parse_address(text or "")
    if address is None:
        return False
    return address[0] == _LOOPBACK_NETWORK if len(address) == _IPV4_BYTES else address == _IPV6_LOOPBACK


def is_under_uvicorn() -> bool:
    """Whether uvicorn serves in this process. It has then applied its own setting, which by default trusts loopback."""
    return "uvicorn.lifespan.on" in sys.modules or "uvicorn.lifespan.off" in sys.modules


def uvicorn_assumes_loopback() -> bool:
    """Whether uvicorn serves without a list of proxies, as far as its command and its environment show."""
    is_told = "FORWARDED_ALLOW_IPS" in os.environ or any("forwarded-allow-ips" in word for word in sys.argv)
    return is_under_uvicorn() and not is_told


def entries_of(headers: _Lines, header: str) -> list[str]:
    """Returns the entries in all the lines of a header."""
    stripped = [entry.strip() for name, value in headers if name == header for entry in value.split(",")]
    return list(filter(None, stripped))


def behind_loopback(peer: str | None, headers: _Lines) -> str | None:
    """Returns the caller that a proxy on this host has named."""
    caller = peer
    for entry in reversed(entries_of(headers, FORWARDED_FOR)):
        if parse_address(entry) is None:
            break
        caller = entry
        if not is_loopback(entry):
            break
    return caller


def seems_proxy(caller: str | None, headers: list[tuple[str, str]]) -> bool:
    """Whether the address by which a request is counted is an internal one that has named another caller."""
    lists = [[_address_in(entry) for entry in entries_of(headers, name)] for name in _FORWARDING_HEADERS]
    address = parse_address(caller or "")
    if address is None or not any(lists) or not any(ip_address(address) in net for net in _INTERNAL_NETWORKS):
        return False
    for listed in lists:
        # The caller is listed if it was taken from a header. Then only what comes before it has been ignored.
        if address in listed:
            listed.reverse()
            earlier = (other for other in listed[listed.index(address) :] if other != address)
            return next(earlier, None) is not None
    return True


def _address_in(entry: str) -> bytes | None:
    """Also reads an element of Forwarded, such as for="[2001:db8::1]";proto=https."""
    parameter = _FOR_PARAMETER.search(entry)
    return parse_address(parameter[1] if parameter else entry)
