"""A rate limit as a FastAPI dependency."""

from collections.abc import Awaitable, Callable
from typing import Any, Unpack

from fastapi import HTTPException, WebSocketException, status
from fastapi.requests import HTTPConnection

from .._asgi import describe
from .._async_client import AsyncClient
from .._body.buffer import Allowance, UnreadableBodyError
from .._gate import LimitOptions, Pass, route_gate
from ._places import place_of, track
from ._responses import VERDICTS_KEY, Verdicts, intercept_responses

__all__ = ["limit"]


def limit(
    rate: str, *, client: AsyncClient | None = None, **options: Unpack[LimitOptions[Any]]
) -> Callable[..., Awaitable[None]]:
    """Returns a dependency that limits each caller of a route, a router or an application.

        @app.post("/login", dependencies=[Depends(limit("5/min"))])

    The options' functions get the Request or WebSocket. They run in the event loop, and may be async.
    """
    gate = route_gate(AsyncClient, client, rate, options)
    intercept_responses()

    # Used as a decorator, this would limit nothing. It takes no positional argument, so that Python raises instead.
    async def use_inside_depends(*, connection: HTTPConnection) -> None:
        scope = connection.scope
        place = place_of(scope, use_inside_depends)
        verdict = await gate.enter(connection, scope, describe(scope, None, _no_body), place)
        verdicts = scope.get(VERDICTS_KEY) or Verdicts()  # a route class may have its own handle method
        if isinstance(verdict, Pass):
            verdicts.passes.append(verdict)
            return

        # The application's other dependencies and its error reporting take these exceptions for ordinary denials.
        verdicts.refusal = verdict
        if scope["type"] == "websocket":
            raise WebSocketException(status.WS_1008_POLICY_VIOLATION)
        headers = {name: value for name, value in verdict.headers if not name.lower().startswith("content-")}
        raise HTTPException(verdict.status, headers=headers)

    track(use_inside_depends)
    return use_inside_depends


async def _no_body(_: Allowance) -> bytes:
    raise UnreadableBodyError("a dependency does not read the body")
