"""Warnings about mistakes that make a limit count the wrong callers. They never show a key."""

import re
from collections.abc import Container

from ._calls import log
from ._incoming import UNIX_PEER, Incoming
from ._keys import parse_address
from ._proxies import FORWARDED_FOR, entries_of, is_loopback, is_under_uvicorn, seems_proxy, uvicorn_assumes_loopback

# After so many requests without a key, and none with one, the key function probably runs too early.
_KEYLESS_REQUESTS = 20
_SEPARATORS = re.compile(r'[,;="]')
# The peer of every request from Starlette's TestClient.
_TEST_PEER = "testclient"


class Warnings:
    """Gives each warning once for a gate. `where` is the name or the place of its limit."""

    def __init__(self) -> None:
        self._given: set[str] = set()
        self._has_had_key = False
        self._keyless_requests = 0
        self._has_untrusted_proxy = False
        # Whether each request from this host has had X-Forwarded-For.
        self._forwarded_from_host: set[bool] = set()

    def check_key(self, where: str, key: str, incoming: Incoming, *, denied: bool) -> None:
        """Takes note of what the key function has returned."""
        if key:
            self._has_had_key = True
            may_be_address = ":" in key or key.count(".") == 3
            if may_be_address and parse_address(key):
                self._warn(
                    where,
                    "the key is an IP address, so one IPv6 caller can use a new counter for each address of its "
                    "network; return None to count by address, or give the address with the ip option",
                )
        elif not self._has_had_key and not incoming.is_preflight():
            self._keyless_requests += 1
            if denied or self._keyless_requests >= _KEYLESS_REQUESTS:
                self._warn(
                    where,
                    "the key function has never returned a key, so all users of an address share a counter; if it "
                    f"needs authentication, run that before the limit ({incoming.authentication_advice})",
                )

    def check_address(self, where: str, incoming: Incoming, read_headers: Container[str], *, has_limit: bool) -> None:
        """Checks a request that was counted without a key or an `ip`. A node has read the values of `read_headers`."""
        self._check_local_proxy(where, incoming)
        if _has_address(incoming, read_headers):
            return
        scope = "" if has_limit else " in each policy that counts by address"
        self._warn(
            where,
            f"a request has neither a key nor an address, so all such requests share a counter{scope}; have your "
            f"proxy send X-Forwarded-For and {incoming.proxy_advice}, or return a value from the key or ip function",
        )

    def untrusted_proxy(self, where: str, incoming: Incoming) -> None:
        """Passes on a node's finding."""
        self._has_untrusted_proxy = True
        self._warn(
            where,
            "requests seem to come through a proxy, so all its callers share a counter; "
            f"{incoming.proxy_advice}, or set http.trusted_proxies and http.client_ip_header on the node",
        )

    def check_local_peer(self, where: str, incoming: Incoming) -> None:
        """Checks a request that this process has counted by its peer's address."""
        text = (
            "requests seem to come through a proxy, so all its callers share a counter while no node answers; "
            + incoming.proxy_advice
        )
        if text not in self._given and seems_proxy(incoming.caller(), incoming.uncommon_headers()):
            self._warn(where, text)

    def unseen_response(self, where: str) -> None:
        self._warn(
            where,
            "the view has returned data instead of a response, so only_failures counts its successes too; put the "
            "limit above the decorator that makes the response (in Django Ninja, use decorate_view, or add_decorator "
            'with mode="view")',
        )

    def _check_local_proxy(self, where: str, incoming: Incoming) -> None:
        """A proxy that does not write the header, such as nginx with a bare proxy_pass, passes on that of a visitor."""
        seen = self._forwarded_from_host
        if self._has_untrusted_proxy or len(seen) == 2:
            return
        entries = entries_of(incoming.uncommon_headers(), FORWARDED_FOR)
        if bool(entries) in seen:
            return
        is_local = incoming.assumes_proxy()
        if not is_local and not uvicorn_assumes_loopback():
            return
        if not is_local:
            # uvicorn has replaced the peer if it has believed the header.
            is_local = parse_address(incoming.peer or "") in map(parse_address, entries)
            is_local = is_local or (not entries and is_loopback(incoming.peer))
        if is_local:
            seen.add(bool(entries))
        if len(seen) == 2:
            self._warn(
                where,
                "requests from this host come both with and without X-Forwarded-For; if your proxy does not write it, "
                f"callers can choose their address. Have the proxy write it{_or_trust_no_proxy(incoming)}",
            )

    def _warn(self, where: str, text: str) -> None:
        if text not in self._given:
            self._given.add(text)
            log.warning("limit %r: %s", where, text)


def _or_trust_no_proxy(incoming: Incoming) -> str:
    """Returns the end of the advice to have the proxy write its header. Trusting the proxy would not help."""
    if incoming.peer == UNIX_PEER:  # only the header can tell callers apart
        return ""
    steps = ["start uvicorn with --no-proxy-headers"] if is_under_uvicorn() else []
    if not steps or not incoming.has_proxy_setting():
        steps.append(incoming.no_proxy_advice)
    return ", or trust no proxy: " + ", and ".join(steps)


def _has_address(incoming: Incoming, read_headers: Container[str]) -> bool:
    if incoming.peer != UNIX_PEER:
        return parse_address(incoming.peer or "") is not None or incoming.peer == _TEST_PEER
    # A proxy on a Unix socket must name the caller in a header. If it is not trusted, another warning says so.
    forwarded = ",".join(value for name, value in incoming.uncommon_headers() if name in read_headers)
    return any(map(parse_address, _SEPARATORS.split(forwarded)))
