"""A request, and what a node is told about it."""

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable

from ._body.buffer import Allowance, UnreadableBodyError
from ._body.excerpt import excerpt
from ._body.search import Search
from ._fields import JSON
from ._paths import escape_hash
from ._proxies import behind_loopback, is_loopback
from ._runtime import Sleep

Headers = list[tuple[str, str]]
PeekBody = Callable[[Allowance], Awaitable[bytes]]

UNIX_PEER = "unix"
# Keeps a node from trusting loopback by default. It is not a field, because nodes of 0.7 refuse unknown ones.
_PROXY_SETTING_LINE = (":proxy-setting",)
PREFLIGHT_HEADER = "access-control-request-method"
# A limit reads few headers, but only the node knows which one has the caller's address. It is none of these.
COMMON_HEADERS = frozenset(
    """accept accept-encoding accept-language authorization cache-control connection content-length cookie dnt host
    if-modified-since if-none-match pragma priority referer sec-ch-ua sec-ch-ua-mobile sec-ch-ua-platform
    sec-fetch-dest sec-fetch-mode sec-fetch-site sec-fetch-user traceparent upgrade-insecure-requests user-agent
    x-api-key x-forwarded-host x-forwarded-port x-forwarded-proto x-request-id""".split()  # noqa: SIM905
)


class Incoming(ABC):
    """A request, whose parts are read on demand.

    The strings have one character for each byte, and header names are in lower case.
    """

    proxy_advice: str
    """How this kind of application learns the addresses of callers behind a proxy."""
    no_proxy_advice = "return the connection's address from the ip function"
    """How this kind of application stops the limit from trusting a proxy on this host."""
    authentication_advice = "in FastAPI, write key=Depends(...)"
    """How this kind of application runs its authentication before a limit."""
    is_loopback_untrusted = False
    """Whether the nodes trust no proxy on this host, as far as the client has heard."""
    method: str
    peer: str | None

    @abstractmethod
    def paths(self) -> JSON:
        """Returns the result of describe_paths."""

    @abstractmethod
    def query(self) -> str: ...

    @abstractmethod
    def headers(self) -> Headers: ...

    @abstractmethod
    def uncommon_headers(self) -> Headers:
        """Returns the headers, and may leave out COMMON_HEADERS."""

    @abstractmethod
    async def peek_body(self, allowance: Allowance) -> bytes:
        """Reads the whole body. Even if it raises UnreadableBodyError, it leaves the body for the handler."""

    @abstractmethod
    def has_proxy_setting(self) -> bool:
        """Whether the server or a middleware has decided which proxies to trust, so that `peer` is the result."""

    def assumes_proxy(self) -> bool:
        """Whether X-Forwarded-For is believed only because the request comes from this host."""
        if self.is_loopback_untrusted:
            return False
        return self.peer == UNIX_PEER or (is_loopback(self.peer) and not self.has_proxy_setting())

    def caller(self) -> str | None:
        """Returns the address by which the request is counted without a node."""
        return behind_loopback(self.peer, self.uncommon_headers()) if self.assumes_proxy() else self.peer

    def is_preflight(self) -> bool:
        return self.method == "OPTIONS" and bool(dict(self.uncommon_headers()).get(PREFLIGHT_HEADER))


class Describer:
    """Describes the requests of one gate.

    Header values and the query can hold secrets, so they are sent only once a node has asked for them.
    """

    def __init__(self, *, for_policies: bool) -> None:
        self._for_policies = for_policies
        # With these two, a node can tell of a proxy that it does not trust.
        self.needed_headers = set() if for_policies else {"x-forwarded-for", "forwarded"}
        self._needs_query = False

    def describe(self, incoming: Incoming) -> dict[str, object]:
        if not self._for_policies:
            return {"method": incoming.method, "headers": self._lines(incoming, incoming.uncommon_headers())}
        headers = incoming.headers()
        query = incoming.query()
        return {
            "method": incoming.method,
            "host": dict(reversed(headers)).get("host"),
            **incoming.paths(),
            "query": escape_hash(query) if self._needs_query or not query else None,
            "headers": self._lines(incoming, headers),
        }

    def learn(self, needs: JSON) -> None:
        self.needed_headers.update(needs.get("headers", ()))
        if needs.get("query"):
            self._needs_query = True

    def _lines(self, incoming: Incoming, headers: Headers) -> list[tuple[str, ...]]:
        lines: list[tuple[str, ...]] = [line if line[0] in self.needed_headers else line[:1] for line in headers]
        if incoming.has_proxy_setting() and is_loopback(incoming.peer):
            lines.append(_PROXY_SETTING_LINE)
        return lines


async def describe_body(incoming: Incoming, needs: JSON, allowance: Allowance, sleep: Sleep) -> dict[str, object]:
    try:
        body = await incoming.peek_body(allowance)
        if len(body) > needs["body"]:
            search = Search(body, needs["fields"], needs["body"], sleep)
            body = await excerpt(search, [value for name, value in incoming.headers() if name == "content-type"])
    except UnreadableBodyError as error:
        return {"body": False, "body_error": str(error)}
    return {"body": body.decode("latin-1")}
