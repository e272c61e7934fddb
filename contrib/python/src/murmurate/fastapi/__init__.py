"""A rate limit as a FastAPI dependency."""

import sys
from collections.abc import Awaitable, Callable
from typing import Any, Never, NoReturn, Unpack, cast

from fastapi import HTTPException, WebSocketException, status
from fastapi.requests import HTTPConnection

from .._asgi import ASGIRequest, Scope, judge
from .._async_client import AsyncClient
from .._body.buffer import Allowance, UnreadableBodyError
from .._gate import route_gate
from .._options import LimitOptions, RateOption, check_limit_call
from .._verdict import Refusal
from ._dependency import Dependency
from ._injected import VALUES_KEY, inject
from ._places import place_of
from ._responses import VERDICTS_KEY, Verdicts, intercept_responses
from ._routers import observe_routers
from ._startup import watch_startup

__all__ = ["limit"]


def limit(
    rate: RateOption[Any], *_more_rates: Never, client: AsyncClient | None = None, **options: Unpack[LimitOptions[Any]]
) -> Callable[..., Awaitable[None]]:
    """Returns a dependency that limits each caller of a route, a router or an application.

        @app.post("/login", dependencies=[Depends(limit("5/min"))])

    The options' functions get the Request or WebSocket. They run in the event loop, and may be async.
    The rate, `key`, `skip`, `charge` and `ip` may also be dependencies, as in `key=Depends(user_id)`.
    An exception handler for the status 429 replaces the response to a denied request.
    """
    check_limit_call(rate, _more_rates)
    plain, signature = inject({**options, "rate": rate})
    plain_rate = plain.pop("rate")
    gate = route_gate(AsyncClient, client, plain_rate, cast("LimitOptions[Any]", plain))
    intercept_responses()
    observe_routers()
    watch_startup()

    async def enforce(*, connection: HTTPConnection, **injected: object) -> None:
        scope = connection.scope
        scope[VALUES_KEY] = injected
        place = place_of(scope, dependency)
        verdict = await gate.enter(connection, scope, ASGIRequest(scope, None, _no_body), place)
        verdicts = scope.get(VERDICTS_KEY) or Verdicts()  # the first limit may be created during a request
        if isinstance(verdict, Refusal):
            await _refuse(scope, verdicts, verdict)
        verdicts.passes.append(verdict)
        if verdict.refund:
            verdicts.may_refund = True

    dependency = Dependency(enforce)
    dependency.__signature__ = signature
    dependency.gate = gate
    caller = sys._getframe(1)
    dependency.origin = f"{caller.f_globals.get('__name__')}:{caller.f_lineno}"
    return dependency


async def _refuse(scope: Scope, verdicts: Verdicts, refusal: Refusal) -> NoReturn:
    """Raises what the application's other dependencies and its error reporting take for an ordinary denial."""
    # Earlier limits judge the refusal itself, because the application's own response may look like a success.
    for verdict in verdicts.passes:
        await judge(verdict, {"status": refusal.status, "headers": refusal.encoded_headers})
    verdicts.refusal = refusal
    if scope["type"] == "websocket":
        raise WebSocketException(status.WS_1008_POLICY_VIOLATION)
    verdicts.has_own_denial = refusal.is_denial and refusal.status in scope["app"].exception_handlers
    raise HTTPException(refusal.status, refusal.detail, dict(refusal.limit_headers))


async def _no_body(_: Allowance) -> bytes:
    raise UnreadableBodyError("a dependency does not read the body")
