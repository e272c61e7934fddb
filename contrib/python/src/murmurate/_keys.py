"""The keys and addresses by which callers are counted."""

import re
from socket import AF_INET, AF_INET6, inet_ntop, inet_pton

_WITH_PORT = re.compile(r"\[([^\]]+)\](?::\d{1,5})?|([^:]+):\d{1,5}", re.ASCII)
# These begin the IPv6 addresses that end in an IPv4 address: mapped ones, and those of NAT64 (RFC 6052).
_IPV4_MAPPED = inet_pton(AF_INET6, "::ffff:0:0")[:12]
_NAT64 = inet_pton(AF_INET6, "64:ff9b::")[:12]
_LOOPBACK_NETWORK = 127


def key_text(key: object) -> str:
    """Converts the result of a key function. The text is empty if there is no key."""
    match key:
        case str():
            return key
        case None:
            return ""
        case float() if key.is_integer():  # in a JSON body, 7.0 finds the same user as 7
            return str(int(key))
        case int() | float():
            return str(key)
        case bytes() | bytearray():
            return key.decode(errors="backslashreplace")
        case tuple():  # request.client has a port, which would give each connection a counter of its own
            raise TypeError(
                "key: expected it to return a string, a number or an ID, got a tuple; "
                "join its parts into a string, or to count by address, leave out key"
            )
    # The default text holds a memory address, which would give each request a counter of its own.
    if type(key).__str__ is object.__str__:
        raise TypeError(f"key: expected it to return a string, a number or an ID, got a {type(key).__name__}")
    return str(key)


def address_text(ip: object) -> str:
    """Converts the result of an ip function. It normalizes an address, because a node refuses spaces around one."""
    if not ip:
        return ""
    if isinstance(ip, tuple | list) and isinstance(ip[-1], int):  # the client in an ASGI scope
        ip = ip[0]
    text = ip.decode("latin-1") if isinstance(ip, bytes) else str(ip)
    packed = parse_address(text)
    if packed is None:
        return text
    return inet_ntop(AF_INET if len(packed) == 4 else AF_INET6, packed)


def parse_address(text: str) -> bytes | None:
    """Returns the 4 or 16 bytes of an address that may have a port or a zone, or None."""
    host = text.strip()
    if ":" in host and (parts := _WITH_PORT.fullmatch(host)):
        host = parts[1] or parts[2]
    try:
        if ":" not in host:
            return inet_pton(AF_INET, host)
        packed = inet_pton(AF_INET6, host.partition("%")[0])
    except (OSError, ValueError):
        return None
    ipv4 = packed[-4:]
    # A translated caller is never on this host, and must not be trusted or exempted as such.
    is_translated = packed.startswith(_NAT64) and ipv4[0] != _LOOPBACK_NETWORK
    return ipv4 if is_translated or packed.startswith(_IPV4_MAPPED) else packed
