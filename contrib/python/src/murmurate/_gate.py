"""The part of the middleware that all frameworks share."""

import inspect
import json
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, MutableMapping, Sequence
from dataclasses import dataclass, replace
from http import HTTPStatus
from typing import Any, Generic, TypedDict, TypeVar, cast
from uuid import UUID

from ._admission import KEY, Admission
from ._body.buffer import Allowance, BrokenBodyError, OverBudgetError, UnreadableBodyError
from ._body.excerpt import excerpt
from ._body.search import Search
from ._calls import Calls, log
from ._client import Client
from ._decision import UNLIMITED, Decision, Grant
from ._default import AnyClient, default_client
from ._errors import RefusedError, UnavailableError
from ._fields import JSON, Attributes, Charge
from ._limit import Limit, Place
from ._paths import escape_hash

R = TypeVar("R")
T = TypeVar("T")
Callback = Callable[[R], Awaitable[T | None] | T | None] | None
Headers = list[tuple[str, str]]
# An ASGI scope or a WSGI environ, in which the gates that a request passes leave their records.
State = MutableMapping[str, Any]

FUNCTION_OPTIONS = ("key", "attributes", "ip", "charge", "skip")
UNIX_PEER = "unix"
# Where a request keeps a _Charged for each cluster, by the URLs of its nodes.
_CHARGED_KEY = "murmurate.charged"
# The headers whose values from several layers of an application add up.
_LISTS = {"vary", "set-cookie", "access-control-expose-headers", "ratelimit", "ratelimit-policy"}
_REDUCED_CAPACITY = {
    "type": "https://iana.org/assignments/http-problem-types#temporary-reduced-capacity",
    "title": "Temporary Reduced Capacity",
}


class LimitOptions(TypedDict, Generic[R], total=False):
    """The functions get the framework's request, or in plain middleware the ASGI scope or the WSGI environ."""

    name: str | None
    """Limits with the same name and period share their counters. Default: a counter for each route."""
    key: Callback[R, str | int | UUID]
    """Whose counter to charge, unless a policy defines its own key. Default: the caller's address."""
    ip: Callback[R, str]
    """The caller's address, if the application finds it itself. Forwarding headers are then ignored."""
    charge: Callback[R, Charge]
    """What the request costs; with `settle`, an estimate. Default: 1, or the policy's cost."""
    skip: Callback[R, bool]
    """Returns True for a request that is not limited."""


class MiddlewareOptions(LimitOptions[R], total=False):
    limit: str | None
    """A rate such as "100/min" or "10/min;100/day", to apply instead of the nodes' policies."""
    policy: str | None
    """The only policy to apply. Default: every policy that matches."""
    attributes: Callback[R, Attributes]
    """The values of attr:NAME."""
    settle: bool
    """Lets handlers report the real costs."""


# These classes are not frozen, which would double the cost of creating them for each request.
@dataclass(slots=True, kw_only=True)
class Incoming:
    """A request. The strings have one character for each byte, and header names are in lower case."""

    method: str
    paths: JSON
    """The result of describe_paths."""
    query: str
    peer: str | None
    headers: Headers
    peek_body: Callable[[Allowance], Awaitable[bytes]]
    """Reads the whole body. Even if it raises UnreadableBodyError, it leaves the body for the handler."""


@dataclass(slots=True)
class Refusal:
    """The response to a request that does not reach the handler."""

    status: int
    headers: Headers
    body: bytes


@dataclass(slots=True)
class Pass:
    """A request that may reach the handler after its delay. The middleware must end the admission."""

    admission: Admission
    headers: Headers

    def headers_beside(self, names: Iterable[str]) -> Headers:
        """Returns the headers to add to a response that has the named ones."""
        taken = {name.lower() for name in names} - _LISTS
        return [(name, value) for name, value in self.headers if name.lower() not in taken]


def stacked_headers(passes: Sequence[Pass], names: Iterable[str]) -> Headers:
    """Is `headers_beside` for several limits. A header with one value describes the limit that has the least left."""
    if len(passes) == 1:  # its decision need not be parsed
        return passes[0].headers_beside(names)
    present = list(names)
    headers: Headers = []
    for verdict in sorted(passes, key=lambda verdict: verdict.admission.decision.remaining or 0):
        added = verdict.headers_beside(present)
        headers += added
        present += [name for name, _ in added]
    return headers


@dataclass(slots=True)
class _Admitted:
    """A node's answer for a request that it admits."""

    grant: Grant
    headers: Headers
    charged: str | None


@dataclass(slots=True)
class _Charged:
    """A cluster's record of what it has charged a request, and the gates that have asked it."""

    record: str | None = None
    gates: tuple[object, ...] = ()


class Gate(Generic[R]):
    def __init__(self, kind: type[AnyClient], client: AnyClient | None, options: MiddlewareOptions[R]) -> None:
        if client is not None and not isinstance(client, kind):
            raise TypeError("client: expected a Client" if kind is Client else "client: expected an AsyncClient")
        _check_options(options, MiddlewareOptions.__annotations__)
        self._kind = kind
        self._client = client
        self._limit = _limit_of(options)
        self._options: JSON = options
        self._settles = bool(options.get("settle"))
        # Header values and the query can hold secrets, so they are sent only once a node has asked for them.
        self._needed_headers: set[str] = set()
        self._needs_query = False

    def calls(self) -> Calls:
        """Returns the calls of the given client, or else of the current default one."""
        client = self._client or default_client(self._kind)
        return client._calls

    async def enter(self, request: R, state: State, incoming: Incoming, place: Place) -> Pass | Refusal:
        """Decides a request, and stores its admission in `state`. The options' functions get `request`."""
        calls = self.calls()
        # This comes before skip, so that a skipped limit does not pass its counter on to the next one.
        limit = self._limit.fields(state, place) if self._limit else {}
        if await self._option("skip", request):
            return self._admit(calls, state, UNLIMITED, [])
        charge = await self._option("charge", request)
        if charge is not None and not isinstance(charge, Mapping):
            raise TypeError("charge: expected it to return a mapping such as {'cost': 3}")
        key = await self._option("key", request)
        call = {
            **(charge or {}),
            **limit,
            "policy": self._options.get("policy"),
            "key": str(key) if isinstance(key, int | UUID) else key,
            "attributes": await self._option("attributes", request),
            "receipt": self._settles,
            "charged": self._charged(calls, state).record,
        }
        ip = await self._option("ip", request)
        allowance = Allowance()
        try:
            return await self._decide(calls, state, incoming, ip, call, allowance)
        except BrokenBodyError:
            return _problem(400, "the body did not arrive whole, or its chunks are malformed")
        except OverBudgetError as error:
            if calls.log_due("budget"):
                log.warning("%s; large requests get 503", error)
            return _problem(503, "too many large requests are arriving; try again in 1 second")
        except UnavailableError as error:
            decision = calls.fail(call, error)
            if decision.allowed:
                return self._admit(calls, state, decision, [])
            return _problem(503, "the rate limiter could not decide; try again in 1 second")
        except RefusedError as error:  # admitting the request would silently disable the limits
            if error.status == 413:
                return _problem(413, "the parts of the request that rate limits depend on are too large")
            detail = _explain(error, self._options.get("limit"))
            if calls.log_due("misuse"):
                log.error("the middleware answers with 500: %s", detail)
            return _problem(500, detail)
        finally:
            allowance.close()

    async def _option(self, name: str, request: R) -> Any:
        function = self._options.get(name)
        if function is None:
            return None
        value = function(request)
        return await value if inspect.isawaitable(value) else value

    async def _decide(
        self, calls: Calls, state: State, incoming: Incoming, ip: str | None, call: JSON, allowance: Allowance
    ) -> Pass | Refusal:
        refundable = self._settles and call.get("id") is None  # a caller that chose the id may repeat the call
        call = calls.identify(call)
        extra: dict[str, object] = {"ip": ip} if ip else {"peer": incoming.peer}
        for _ in range(len(incoming.headers) + 3):  # each round adds a header, the query or the body
            sent_at = time.monotonic()
            described = {**call, "request": self._describe(incoming) | extra}
            answer = await calls.admit(described, _parse_answer, refundable=refundable)
            if isinstance(answer, Refusal):
                return answer
            if isinstance(answer, _Admitted):
                self._note_charged(calls, state, answer.charged)
                return self._admit(calls, state, answer.grant, answer.headers, sent_at)
            self._needed_headers.update(answer.get("headers", ()))
            if answer.get("query"):
                self._needs_query = True
            if "body" in answer:
                extra |= await self._describe_body(calls, incoming, answer, allowance)
        return _problem(
            500, "the rate limiter needs a part of the request that this middleware cannot send; upgrade it"
        )

    def _describe(self, incoming: Incoming) -> dict[str, object]:
        return {
            "method": incoming.method,
            "host": next((value for name, value in incoming.headers if name == "host"), None),
            **incoming.paths,
            "query": escape_hash(incoming.query) if self._needs_query or not incoming.query else None,
            "headers": [line if line[0] in self._needed_headers else line[:1] for line in incoming.headers],
        }

    async def _describe_body(
        self, calls: Calls, incoming: Incoming, needs: JSON, allowance: Allowance
    ) -> dict[str, object]:
        fields = needs.get("fields")  # a node of release 0.3 names none, and refuses body_error
        try:
            body = await incoming.peek_body(allowance)
            if len(body) > needs["body"]:
                if not fields:
                    return {"body": False}
                search = Search(body, fields, needs["body"], calls.runtime.sleep)
                body = await excerpt(search, [value for name, value in incoming.headers if name == "content-type"])
        except UnreadableBodyError as error:
            return {"body": False, "body_error": str(error)} if fields else {"body": False}
        return {"body": body.decode("latin-1")}

    def _charged(self, calls: Calls, state: State) -> _Charged:
        """Returns what enclosing middleware has had this cluster charge the request."""
        charged: _Charged | None = state.get(_CHARGED_KEY, {}).get(calls.transport.urls)
        # A batch route may copy its request for each item, and dispatch that again. Each item must pay.
        if charged is None or self in charged.gates:
            return _Charged()
        return charged

    def _note_charged(self, calls: Calls, state: State, record: str | None) -> None:
        earlier = self._charged(calls, state)
        charged = _Charged(record or earlier.record, (*earlier.gates, self))
        state[_CHARGED_KEY] = {**state.get(_CHARGED_KEY, {}), calls.transport.urls: charged}

    def _admit(
        self, calls: Calls, state: State, decision: Decision | Grant, headers: Headers, sent_at: float = 0
    ) -> Pass:
        outer = state.get(KEY)
        if outer and decision.source == "none":  # show the handler the limits that did apply
            decision = replace(outer.decision, delay=0, receipt=None, lease=None, expires_in=0)
        state[KEY] = Admission(calls, decision, sent_at, self._settles, outer)
        return Pass(state[KEY], headers)


def route_gate(kind: type[AnyClient], client: AnyClient | None, rate: str, options: LimitOptions[R]) -> Gate[R]:
    """Returns the gate of a framework's `limit`.

    It never reads a body, and its admissions have no delay, lease or receipt, so they need not be ended.
    """
    if rate is None:  # the gate would apply the policies instead
        raise TypeError('limit: expected a rate, as in limit("5/min"), got None')
    _check_options(options, LimitOptions.__annotations__)
    return Gate(kind, client, cast("MiddlewareOptions[R]", {**options, "limit": rate}))


def _check_options(options: JSON, known: JSON) -> None:
    for name, value in options.items():
        if name not in known:
            raise TypeError(f"unknown option {name}: expected one of client, {', '.join(known)}")
        if name in FUNCTION_OPTIONS and value is not None and not callable(value):
            raise TypeError(f"{name}: expected a function of the request")


def _limit_of(options: JSON) -> Limit | None:
    if options.get("limit") is None:
        if options.get("name") is not None:
            raise TypeError('name: it names the counter of a limit; add one, such as limit="100/min"')
        return None
    if options.get("policy") is not None:
        raise TypeError("limit: expected either a limit or a policy; to apply both, add the middleware twice")
    return Limit(options["limit"], options.get("name"))


def _explain(error: RefusedError, rate: str | None) -> str:
    # The rate has been checked, so a current node refuses it only if inline limits are disabled.
    rate_is_unknown = error.field == "rate" and "http.inline_limits" not in str(error)
    name_is_unknown = error.field == "name" and "unknown field" in str(error)
    if rate_is_unknown or name_is_unknown:
        return f"the Murmurate node is too old for the limit {rate!r}; upgrade the node"
    return str(error)


def _parse_answer(body: JSON) -> Refusal | _Admitted | dict[str, Any]:
    """Returns a refusal, an admitting decision, or the withheld parts of the request that the node needs."""
    if "needs" in body:
        return dict(body["needs"])
    headers = [(name, value.encode().decode("latin-1")) for name, value in body["headers"]]
    if not body["allowed"]:
        return Refusal(body["status"], headers, body.get("body", "").encode())
    return _Admitted(Grant(body), headers, body.get("charged"))


def _problem(status: int, detail: str) -> Refusal:
    problem = {"type": "about:blank", "title": HTTPStatus(status).phrase, "status": status, "detail": detail}
    problem["error"] = {"message": detail}  # what the OpenAI and Anthropic SDKs show
    headers = [("Content-Type", "application/problem+json"), ("Cache-Control", "no-store")]
    if status == 503:
        problem.update(_REDUCED_CAPACITY)
        headers.append(("Retry-After", "1"))
    body = json.dumps(problem).encode()
    return Refusal(status, [*headers, ("Content-Length", str(len(body)))], body)
