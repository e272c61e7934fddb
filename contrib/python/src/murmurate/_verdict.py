"""What a gate tells a framework to do with a request."""

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from http import HTTPStatus

from ._admission import Admission
from ._decision import Decision, parse_decision
from ._denials import Copy
from ._failures import Refund
from ._fields import JSON
from ._incoming import Headers
from ._tighter import LIMIT_HEADERS, tighter_headers

# The names and values of headers, as the JSON of a node has them. Each kind of server needs another encoding.
NodeHeaders = Sequence[Sequence[str]]

# The headers whose values from several layers of an application add up.
_LISTS = {"vary", "set-cookie", "access-control-expose-headers", "ratelimit", "ratelimit-policy"}
_REDUCED_CAPACITY = {
    "type": "https://iana.org/assignments/http-problem-types#temporary-reduced-capacity",
    "title": "Temporary Reduced Capacity",
}


@dataclass
class Refusal:
    """The response to a request that does not reach the handler.

    Requests share one that is cached, so nothing may change it, and servers and applications get copies of its lists.
    """

    status: int
    headers: Headers
    body: bytes
    raw_decision: JSON | None = None
    copy_decision: Copy | None = None
    """Set if the refusal is cached."""

    def cached(self, copy_decision: Copy) -> "Refusal":
        """Returns the refusal for later requests."""
        return Refusal(self.status, self.headers, self.body, copy_decision(), copy_decision)

    @cached_property
    def encoded_headers(self) -> list[tuple[bytes, bytes]]:
        return encode_headers(self.headers)

    @cached_property
    def limit_headers(self) -> Headers:
        """The headers that do not describe the body."""
        return self.headers_beside(())

    @property
    def is_denial(self) -> bool:
        """Whether the caller is over a limit, so that the application may send its own response."""
        if self.raw_decision is None or self.status < HTTPStatus.BAD_REQUEST:  # a preflight or a gRPC status
            return False
        return self.status == HTTPStatus.TOO_MANY_REQUESTS or self.raw_decision["source"] != "fail_closed"

    @property
    def decision(self) -> Decision:
        """The decision of a denial."""
        return parse_decision(self.copy_decision() if self.copy_decision else self.raw_decision or {})

    @cached_property
    def detail(self) -> str:
        try:
            return str(json.loads(self.body)["detail"])
        except (ValueError, LookupError, TypeError):  # the answer to HEAD has no body
            return "limit exceeded"

    def status_for(self, own: int) -> int:
        """Returns the status to send with the response of `on_denied`, in which 200 means that none was chosen."""
        return self.status if own == HTTPStatus.OK else own

    def headers_beside(self, names: Iterable[str]) -> Headers:
        """Returns the headers to add to the application's own response, which has the named ones."""
        return _beside(self.headers, [*names, "content-type", "content-length"])


@dataclass(slots=True)
class Pass:
    """A request that may reach the handler after its delay. The middleware must end the admission."""

    admission: Admission
    node_headers: NodeHeaders
    refund: Refund | None = None
    """Set with only_failures, until the request is known to have failed or succeeded."""

    async def judge(self, response: object) -> None:
        """Refunds a success. Call it before the response is sent, so that the caller's next request finds room."""
        refund, self.refund = self.refund, None
        if refund and await refund.is_due(response):
            await refund.pay()


def with_limits(headers: Headers, status: int, passes: Sequence[Pass]) -> Headers:
    """Returns a response's headers with those of the limits that its request has passed, in that order."""
    for verdict in reversed(passes):
        own = as_latin1(verdict.node_headers)
        names = [name.lower() for name, _ in headers]
        if LIMIT_HEADERS.isdisjoint(names):
            headers = [*headers, *_beside(own, names)]
            continue
        # A limit further in has added its headers, or the response comes from another service.
        is_denied = status == HTTPStatus.TOO_MANY_REQUESTS
        merged = tighter_headers(_limit_values(own), _limit_values(headers), is_denied=is_denied)
        others = [line for line in [*headers, *_beside(own, names)] if line[0].lower() not in merged]
        headers = others + [(name, value) for name, value in merged.items() if value]
    return headers


def encode_headers(headers: Headers) -> list[tuple[bytes, bytes]]:
    """Returns headers as ASGI wants them."""
    return [(name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in headers]


def as_latin1(headers: NodeHeaders) -> Headers:
    """Returns headers with one character for each byte, as WSGI wants them."""
    return [(name, text if text.isascii() else text.encode().decode("latin-1")) for name, text in headers]


def _limit_values(headers: Headers) -> dict[str, str]:
    values: dict[str, str] = {}
    for spelled, value in headers:
        name = spelled.lower()
        if name in LIMIT_HEADERS:
            values[name] = f"{values[name]}, {value}" if name in values else str(value)
    return values


def _beside(headers: Headers, names: Iterable[str]) -> Headers:
    taken = set(map(str.lower, names)) - _LISTS
    return [line for line in headers if line[0].lower() not in taken]


def problem(status: int, detail: str) -> Refusal:
    fields = {"type": "about:blank", "title": HTTPStatus(status).phrase, "status": status, "detail": detail}
    fields["error"] = {"message": detail}  # what the OpenAI and Anthropic SDKs show
    headers = [("Content-Type", "application/problem+json"), ("Cache-Control", "no-store")]
    if status == 503:
        fields.update(_REDUCED_CAPACITY)
        headers.append(("Retry-After", "1"))
    body = json.dumps(fields).encode()
    return Refusal(status, [*headers, ("Content-Length", str(len(body)))], body)
