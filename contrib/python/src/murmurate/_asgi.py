"""Middleware for ASGI applications."""

import asyncio
import io
import math
import wsgiref.headers
from collections import deque
from collections.abc import Awaitable, Callable, Container, Iterable, MutableMapping, Sequence
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from typing import Any, Unpack

from ._async_client import AsyncClient
from ._body.buffer import FREE_BYTES, Allowance, check_size, parse_length
from ._caller import Caller
from ._calls import log
from ._failures import ResponseHead
from ._gate import Gate
from ._incoming import COMMON_HEADERS, UNIX_PEER, Headers, Incoming, PeekBody
from ._names import APPLICATION
from ._options import MiddlewareOptions
from ._paths import describe_paths
from ._proxies import is_under_uvicorn
from ._routing import Flatten, application_place, mounts_of, walk
from ._start import UnsafeNameError, Use, check_start
from ._tighter import LIMIT_HEADERS
from ._verdict import Pass, Refusal, encode_headers, with_limits

Scope = MutableMapping[str, Any]
Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]

# How many layers of middleware are searched for the application.
_MAX_WRAPPERS = 32
_COMMON_NAMES = frozenset(name.encode() for name in COMMON_HEADERS)
_LIMIT_NAMES = frozenset(name.encode() for name in LIMIT_HEADERS)
_RESPONSE_STARTS = ("http.response.start", "websocket.accept", "websocket.http.response.start")


class ASGIMiddleware:
    """Applies a `limit` or the nodes' policies to requests and WebSocket handshakes. Closes the client at shutdown."""

    def __init__(
        self,
        app: Callable[[Scope, Receive, Send], Awaitable[None]],
        *,
        client: AsyncClient | None = None,
        **options: Unpack[MiddlewareOptions[Scope]],
    ) -> None:
        self.app = app
        self._application = _wrapped_application(app)
        self._gate: Gate[Scope] = Gate(AsyncClient, client, options)
        self._only_failures = bool(options.get("only_failures"))
        # The place of a limit is known only once a request shows the enclosing application. Policies need none.
        self._place = None if options.get("limit") else APPLICATION

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan" and self._place is None:
            application = self._application or scope.get("app")
            await check_startup(receive, send, lambda: check_start(middleware_uses(self, application)))
        if scope["type"] not in ("http", "websocket"):
            return await self.app(scope, receive, self._closing(send))
        if self._place is None:
            application = self._application or scope.get("app")
            self._place = application_place(application, mounts_of(scope, self))
        caller = Caller(receive) if self._only_failures and scope["type"] == "http" else None
        inbox = _Inbox(scope, caller.receive if caller else receive)
        try:
            incoming = ASGIRequest(scope, self._application, inbox.peek_body)
            verdict = await self._gate.enter(scope, scope, incoming, self._place)
            if isinstance(verdict, Refusal):
                return await self._refuse(scope, inbox.receive, send, verdict)
            if not verdict.admission._is_plain:
                await verdict.admission._take_turn(inbox.sleep)
        except _CallerLeftError:
            return None
        if verdict.admission._is_plain and not verdict.refund:  # nothing depends on how the response ends
            return await self.app(scope, inbox.receive, partial(_send_with_limits, send, verdict))
        outbox = _Outbox(send, verdict, caller)
        try:
            await self.app(scope, inbox.receive, outbox.send)
        finally:
            # A framework may hide that it has canceled a stream or caught an exception, so the response decides.
            failed = not outbox.ended or outbox.status == HTTPStatus.INTERNAL_SERVER_ERROR
            await verdict.admission._end(aborted=failed and scope["type"] == "http")

    async def _refuse(self, scope: Scope, receive: Receive, send: Send, refusal: Refusal) -> None:
        response = await self._gate.own_denial(scope, refusal) if scope["type"] == "http" else None
        if response is None:
            return await refuse(scope, send, refusal)
        if not callable(response):
            raise TypeError("on_denied: expected it to return an ASGI application, such as Starlette's Response")

        async def send_with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                own = list(message.get("headers") or ())
                added = refusal.headers_beside(name.decode("latin-1") for name, _ in own)
                message = {**message, "headers": own + encode_headers(added)}
                message["status"] = refusal.status_for(message["status"])
            await send(message)

        await response(scope, receive, send_with_headers)

    def _closing(self, send: Send) -> Send:
        async def wrapped(message: Message) -> None:
            if message["type"].startswith("lifespan.shutdown."):
                await self._gate.calls().close()
            await send(message)

        return wrapped


def middleware_uses(root: object, application: object, flatten: Flatten = iter) -> list[Use]:
    """Returns the limits of the middleware in and around an application."""
    return [
        (part._gate, application_place(part._application or application, mounts))
        for mounts, part in walk(root, flatten)
        if isinstance(part, ASGIMiddleware)
    ]


async def check_startup(receive: Receive, send: Send, check: Callable[[], None]) -> None:
    """Fails a lifespan if `check` raises UnsafeNameError. A server takes a bare exception for a lack of support."""
    try:
        check()
    except UnsafeNameError as error:
        await receive()
        await send({"type": "lifespan.startup.failed", "message": f"murmurate: {error}"})
        raise
    except Exception:  # noqa: BLE001 - the application may have parts that this package does not know
        log.debug("cannot check the application's limits before its first request", exc_info=True)


class _CallerLeftError(Exception):
    pass


class _Inbox:
    """Reads messages before the application does, and replays them."""

    def __init__(self, scope: Scope, receive: Receive) -> None:
        self._scope = scope
        self._receive = receive
        # The chunks are joined as they arrive, because a message for each byte would take far more memory.
        self._body = io.BytesIO()
        self._latest_chunk: Message | None = None  # None if there is no body to replay
        self._others: deque[Message] = deque()
        self._more_body = scope["type"] == "http"  # a WebSocket handshake has none

    async def receive(self) -> Message:
        if self._latest_chunk is not None:
            message = {**self._latest_chunk, "body": self._body.getvalue()}
            self._latest_chunk = None
            self._body.close()
            return message
        return self._others.popleft() if self._others else await self._receive()

    async def peek_body(self, allowance: Allowance) -> bytes:
        for name, value in self._scope["headers"]:
            if name == b"content-length":
                check_size(parse_length(value.decode("latin-1")) or 0)
        while self._more_body:
            await self._read_ahead()
            allowance.cover(self._body)
        return self._body.getvalue()

    async def sleep(self, seconds: float) -> None:
        """Waits, and notices if the caller leaves, unless that would mean buffering a large body."""
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while self._more_body and self._body.tell() <= FREE_BYTES:
                    await self._read_ahead()
                if self._scope["type"] == "websocket":
                    await self._read_ahead()  # websocket.connect
                if not self._more_body:
                    await self._read_ahead()  # only a disconnect can follow
                await asyncio.sleep(seconds)

    async def _read_ahead(self) -> None:
        message = await self._receive()
        if message["type"].endswith(".disconnect"):
            raise _CallerLeftError
        if message["type"] == "http.request" and self._more_body:
            self._body.write(message.get("body", b""))
            self._latest_chunk = {**message, "body": b""}
            self._more_body = message.get("more_body", False)
        else:
            self._others.append(message)


class ASGIRequest(Incoming):
    proxy_advice = "give the proxy's address to the server, as with uvicorn --forwarded-allow-ips"

    def __init__(self, scope: Scope, app: object, peek_body: PeekBody) -> None:
        self.method = scope.get("method", "GET")
        self.peer = peer_of(scope)
        self._scope = scope
        self._app = app
        self._peek_body = peek_body
        self._headers: Headers | None = None

    def has_proxy_setting(self) -> bool:
        return is_under_uvicorn()

    def paths(self) -> dict[str, object]:
        return _paths(self._scope, self._app)

    def query(self) -> str:
        return str(self._scope.get("query_string", b""), "latin-1")

    def headers(self) -> Headers:
        if self._headers is None:
            self._headers = _decode_headers(self._scope["headers"])
        return self._headers

    def uncommon_headers(self) -> Headers:
        return self._headers or _decode_headers(self._scope["headers"], _COMMON_NAMES)

    async def peek_body(self, allowance: Allowance) -> bytes:
        return await self._peek_body(allowance)


def _paths(scope: Scope, app: object) -> dict[str, object]:
    # A wrapped FastAPI puts its root_path into the scope only after this middleware has run.
    own = getattr(app, "root_path", "")
    mount = own if own and isinstance(own, str) else scope.get("root_path", "")
    # Starlette appends each mount to root_path, and keeps the deployment's prefix in app_root_path.
    prefix = scope.get("app_root_path", mount)
    if not prefix and not mount:
        path = scope["path"].encode(errors="replace")
        return describe_paths(sent=scope.get("raw_path"), prefix=b"", routed=path, mounted=path)
    return describe_paths(
        sent=scope.get("raw_path"),
        prefix=prefix.encode(errors="replace"),
        routed=_within(prefix, scope["path"]).encode(errors="replace"),
        mounted=_within(mount, scope["path"]).encode(errors="replace"),
    )


def _wrapped_application(app: object) -> object:
    """Returns the Starlette or FastAPI application inside layers of middleware, or None."""
    for _ in range(_MAX_WRAPPERS):
        if app is None or hasattr(app, "router"):
            return app
        app = getattr(app, "app", None)
    return None


def _within(prefix: str, path: str) -> str:
    """Removes a prefix of whole segments. A path lacks it if a proxy has removed it already."""
    has_prefix = path == prefix or path.startswith(prefix + "/")
    return path.removeprefix(prefix) if has_prefix else path


def peer_of(scope: Scope) -> str | None:
    client = scope.get("client")
    if client and client[0]:
        return str(client[0])
    # A TCP caller that resets its connection at once has no address either, and must not pass for a local proxy.
    server = scope.get("server")
    is_tcp = server and server[1] is not None
    return None if is_tcp else UNIX_PEER


async def _send_with_limits(send: Send, verdict: Pass, message: Message) -> None:
    await send(start_with_limits(message, [verdict]) if message["type"] in _RESPONSE_STARTS else message)


class _Outbox:
    """Adds the headers to a response, and notices its end."""

    def __init__(self, send: Send, verdict: Pass, caller: Caller | None) -> None:
        self.ended = False
        self.status: int | None = None
        self._send = send
        self._verdict = verdict
        self._caller = caller
        self._unsent = math.inf

    async def send(self, message: Message) -> None:
        if message["type"] in _RESPONSE_STARTS:
            self.status = message.get("status")
            message = start_with_limits(message, [self._verdict])
            self._unsent = _declared_length(message)
            if self._verdict.refund:
                has_left = self._caller and await self._caller.has_left()
                if not has_left:
                    await judge(self._verdict, message)
        elif message["type"] in ("http.response.body", "http.response.pathsend"):
            self._unsent -= len(message.get("body", b""))
            # A caller that knows the length does not wait for the last message.
            if self._unsent <= 0 or not message.get("more_body"):
                self.ended = True
                await self._verdict.admission._release()  # before the caller can send its next request
        await self._send(message)


def _declared_length(start: Message) -> float:
    headers = dict(_decode_headers(start["headers"]))
    length = parse_length(headers.get("content-length", ""))
    return math.inf if length is None else length


def start_with_limits(start: Message, passes: Sequence[Pass]) -> Message:
    """Is `with_limits` for the first message of a response."""
    headers = list(start.get("headers") or ())
    for verdict in reversed(passes):
        added = [(name.lower().encode(), text.encode()) for name, text in verdict.node_headers]
        names = {name.lower() for name, _ in headers}
        if names.isdisjoint(_LIMIT_NAMES) and names.isdisjoint(dict(added)):
            headers += added
        else:
            status = start.get("status", HTTPStatus.SWITCHING_PROTOCOLS)
            headers = encode_headers(with_limits(_decode_headers(headers), status, [verdict]))
    return {**start, "headers": headers}


async def judge(verdict: Pass, start: Message) -> None:
    """Is `Pass.judge` for the first message of a response."""
    status = start.get("status", HTTPStatus.SWITCHING_PROTOCOLS)
    headers = wsgiref.headers.Headers(_decode_headers(start.get("headers") or ()))
    await verdict.judge(ResponseHead(status, headers))


async def refuse(scope: Scope, send: Send, refusal: Refusal) -> None:
    kind = "http.response"
    if scope["type"] == "websocket":
        kind = "websocket.http.response"
        if kind not in (scope.get("extensions") or ()):
            return await send({"type": "websocket.close"})  # the server answers 403
    await send({"type": f"{kind}.start", "status": refusal.status, "headers": list(refusal.encoded_headers)})
    await send({"type": f"{kind}.body", "body": refusal.body})


def _decode_headers(lines: Iterable[tuple[bytes, bytes]], omitted: Container[bytes] = ()) -> Headers:
    return [(name.lower().decode("latin-1"), value.decode("latin-1")) for name, value in lines if name not in omitted]
