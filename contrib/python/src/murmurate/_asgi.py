"""Middleware for ASGI applications."""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, MutableMapping
from contextlib import suppress
from typing import Any, Unpack
from urllib.parse import quote

from ._async_client import AsyncClient
from ._gate import Gate, Headers, Incoming, MiddlewareOptions, Pass, Refusal

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]

# How much of a body is buffered during a delay, to see whether the caller has left.
_READ_AHEAD = 64 << 10


class ASGIMiddleware:
    """Applies the nodes' policies to HTTP requests and WebSocket handshakes. It closes the client at shutdown."""

    def __init__(
        self,
        app: Callable[[Scope, Receive, Send], Awaitable[None]],
        *,
        client: AsyncClient,
        **options: Unpack[MiddlewareOptions[Scope]],
    ) -> None:
        if not isinstance(client, AsyncClient):
            raise TypeError("client: expected an AsyncClient")
        self.app = app
        self._client = client
        self._gate: Gate[Scope] = Gate(client._calls, options)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            return await self.app(scope, receive, self._closing(send))
        inbox = _Inbox(receive)
        try:
            verdict = await self._gate.enter(scope, _describe(scope, inbox))
            if isinstance(verdict, Refusal):
                return await _refuse(scope, send, verdict)
            await verdict.admission._take_turn(inbox.sleep)
        except _CallerLeftError:
            return None
        try:
            await self.app(scope, inbox.receive, _decorating(send, verdict))
        finally:
            await verdict.admission._end()

    def _closing(self, send: Send) -> Send:
        async def wrapped(message: Message) -> None:
            if message["type"].startswith("lifespan.shutdown."):
                await self._client.close()
            await send(message)

        return wrapped


class _CallerLeftError(Exception):
    pass


class _Inbox:
    """Reads messages before the application does, and replays them."""

    def __init__(self, receive: Receive) -> None:
        self._receive = receive
        self._messages: deque[Message] = deque()
        self._size = 0

    async def receive(self) -> Message:
        return self._messages.popleft() if self._messages else await self._receive()

    async def peek_body(self, limit: int) -> bytes:
        while self._size <= limit and (not self._messages or self._messages[-1].get("more_body")):
            await self._read_ahead()
        return b"".join(message.get("body", b"") for message in self._messages)

    async def sleep(self, seconds: float) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while self._size <= _READ_AHEAD:
                    await self._read_ahead()
                await asyncio.sleep(seconds)

    async def _read_ahead(self) -> None:
        message = await self._receive()
        if message["type"].endswith(".disconnect"):
            raise _CallerLeftError
        self._messages.append(message)
        self._size += len(message.get("body", b""))


def _describe(scope: Scope, inbox: _Inbox) -> Incoming:
    raw_path = scope.get("raw_path")
    return Incoming(
        method=scope.get("method", "GET"),
        path=raw_path.decode("latin-1").partition("?")[0] if raw_path else quote(scope["path"]),
        query=scope.get("query_string", b"").decode("latin-1"),
        peer=scope["client"][0] if scope.get("client") else None,
        headers=[(name.lower().decode("latin-1"), value.decode("latin-1")) for name, value in scope["headers"]],
        peek_body=inbox.peek_body,
    )


def _decorating(send: Send, verdict: Pass) -> Send:
    async def wrapped(message: Message) -> None:
        if message["type"] in ("http.response.start", "websocket.accept", "websocket.http.response.start"):
            own = list(message.get("headers") or ())
            added = verdict.headers_beside(name.decode("latin-1") for name, _ in own)
            message = {**message, "headers": own + _encode(added)}
        elif message["type"] == "http.response.body" and not message.get("more_body"):
            await verdict.admission._release()  # before the caller can send its next request
        await send(message)

    return wrapped


async def _refuse(scope: Scope, send: Send, refusal: Refusal) -> None:
    kind = "http.response"
    if scope["type"] == "websocket":
        kind = "websocket.http.response"
        if kind not in (scope.get("extensions") or ()):
            return await send({"type": "websocket.close"})  # the server answers 403
    await send({"type": f"{kind}.start", "status": refusal.status, "headers": _encode(refusal.headers)})
    await send({"type": f"{kind}.body", "body": refusal.body})


def _encode(headers: Headers) -> list[tuple[bytes, bytes]]:
    return [(name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in headers]
