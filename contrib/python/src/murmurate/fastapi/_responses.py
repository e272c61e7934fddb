"""Gives a route's response the headers or the denial of its limits, and refunds a success."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from functools import cache, wraps
from typing import Any

from fastapi.routing import APIRoute, APIWebSocketRoute
from starlette.middleware.exceptions import ExceptionMiddleware

from .._asgi import Message, Receive, Scope, Send, judge, refuse, start_with_limits
from .._caller import Caller
from .._verdict import Pass, Refusal, encode_headers, with_limits

VERDICTS_KEY = "murmurate.verdicts"
_RESPONSE_STARTS = ("http.response.start", "websocket.accept", "websocket.http.response.start")

_Handle = Callable[[Any, Scope, Receive, Send], Awaitable[None]]


@dataclass(slots=True)
class Verdicts:
    """What the limits of one request have decided."""

    passes: list[Pass] = field(default_factory=list)
    refusal: Refusal | None = None
    has_own_denial: bool = False
    """Whether an exception handler of the application answers in place of the refusal."""
    may_refund: bool = False


@cache
def intercept_responses() -> None:
    """Wraps the `handle` method of FastAPI's routes, once. Responses of routes without a limit pass unchanged.

    FastAPI gives a dependency no way to send a response, and drops its headers if the handler raises or returns
    a Response. Middleware could do both, but cannot be added by the time a dependency first sees the application.
    """
    route_classes: list[Any] = [APIRoute, APIWebSocketRoute]
    for route_class in route_classes:
        route_class.handle = _applying_verdicts(route_class.handle)
    # This covers the files of app.frontend(), which have no route, and route classes with a handle of their own.
    middleware: Any = ExceptionMiddleware
    middleware.__call__ = _applying_verdicts(middleware.__call__)


def _applying_verdicts(handle: _Handle) -> _Handle:
    @wraps(handle)
    async def wrapped(owner: object, scope: Scope, receive: Receive, send: Send) -> None:
        verdicts = Verdicts()
        scope[VERDICTS_KEY] = verdicts
        caller = Caller(receive)

        async def send_with_verdicts(message: Message) -> None:
            if verdicts.refusal and not verdicts.has_own_denial:
                return  # the node's denial replaces the response of a general exception handler
            is_limited = verdicts.passes or verdicts.refusal
            if is_limited and message["type"] in _RESPONSE_STARTS:
                message = _with_headers(message, verdicts)
                if verdicts.may_refund:
                    await _refund_success(message, verdicts, caller)
            await send(message)

        await handle(owner, scope, caller.receive, send_with_verdicts)
        refusal = verdicts.refusal
        if refusal and not verdicts.has_own_denial:
            if verdicts.passes:
                refusal = replace(refusal, headers=with_limits(refusal.headers, refusal.status, verdicts.passes))
            await refuse(scope, send, refusal)

    return wrapped


def _with_headers(start: Message, verdicts: Verdicts) -> Message:
    if verdicts.refusal:
        headers = list(start.get("headers") or ())
        denial = encode_headers(verdicts.refusal.headers_beside(_names(headers)))
        headers += [line for line in denial if line not in headers]  # the handler may have copied the exception's
        start = {**start, "headers": headers}
    return start_with_limits(start, verdicts.passes)


def _names(headers: list[tuple[bytes, bytes]]) -> list[str]:
    return [name.decode("latin-1") for name, _ in headers]


async def _refund_success(start: Message, verdicts: Verdicts, caller: Caller) -> None:
    if start["type"] == "http.response.start" and await caller.has_left():
        return
    for verdict in verdicts.passes:
        await judge(verdict, start)
