"""Middleware for WSGI applications."""

import io
import math
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from http.client import responses
from typing import Any, Unpack
from urllib.parse import quote
from wsgiref.types import InputStream, StartResponse, WSGIApplication, WSGIEnvironment

from ._client import Client
from ._gate import Gate, Headers, Incoming, MiddlewareOptions, Pass, Refusal
from ._threads import run


class WSGIMiddleware:
    """Applies the nodes' policies to requests."""

    def __init__(
        self, app: WSGIApplication, *, client: Client, **options: Unpack[MiddlewareOptions[WSGIEnvironment]]
    ) -> None:
        if not isinstance(client, Client):
            raise TypeError("client: expected a Client")
        self.app = app
        self._sleep = client._calls.runtime.sleep
        self._gate: Gate[WSGIEnvironment] = Gate(client._calls, options)

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        verdict = run(self._gate.enter(environ, _describe(environ)))
        if isinstance(verdict, Refusal):
            start_response(f"{verdict.status} {responses.get(verdict.status, 'Denied')}", verdict.headers)
            return [] if environ["REQUEST_METHOD"] == "HEAD" else [verdict.body]
        run(verdict.admission._take_turn(self._sleep))
        response = _Response(verdict, start_response)
        try:
            response.body = self.app(environ, response.start)
        except BaseException:
            response.close()
            raise
        decision = verdict.admission.decision
        # A server can use sendfile only for a body that is not wrapped.
        return response if decision.lease or decision.receipt else response.body


class _Response:
    """Adds the headers to a response, and ends the admission with its body."""

    def __init__(self, verdict: Pass, start_response: StartResponse) -> None:
        self.body: Iterable[bytes] = ()
        self._verdict = verdict
        self._start_response = start_response
        self._unsent = math.inf

    def start(self, status: str, headers: Headers, exc_info: Any = None) -> Callable[[bytes], object]:
        own = {name.lower(): value for name, value in headers}
        self._unsent = _length(own.get("content-length", ""), math.inf)
        return self._start_response(status, [*headers, *self._verdict.headers_beside(own)], exc_info)

    def __iter__(self) -> Iterator[bytes]:
        for chunk in self.body:
            self._unsent -= len(chunk)
            if self._unsent <= 0:
                run(self._verdict.admission._release())  # before the caller can send its next request
            yield chunk
        run(self._verdict.admission._release())

    def close(self) -> None:
        try:
            if hasattr(self.body, "close"):
                self.body.close()  # may report costs
        finally:
            run(self._verdict.admission._end())


def _describe(environ: WSGIEnvironment) -> Incoming:
    # PEP 3333 gives only the decoded path, but the common servers add the original.
    target = environ.get("RAW_URI") or environ.get("REQUEST_URI")
    if not target:
        target = quote(environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", ""), encoding="latin-1")
    headers = {
        name.removeprefix("HTTP_").replace("_", "-").lower(): str(value)
        for name, value in environ.items()
        if name.startswith("HTTP_") or (name in ("CONTENT_TYPE", "CONTENT_LENGTH") and value)
    }
    return Incoming(
        method=environ["REQUEST_METHOD"],
        path=target.partition("?")[0] or "/",
        query=environ.get("QUERY_STRING", ""),
        peer=environ.get("REMOTE_ADDR"),
        headers=list(headers.items()),
        peek_body=partial(_peek_body, environ),
    )


def _length(header: object, default: float) -> float:
    return float(str(header)) if str(header).isdecimal() else default


async def _peek_body(environ: WSGIEnvironment, limit: int) -> bytes | None:
    # Reading past the declared length can block, unless the server ends the stream itself.
    length = _length(environ.get("CONTENT_LENGTH"), math.inf if environ.get("wsgi.input_terminated") else 0)
    if limit < length < math.inf:
        return None
    wanted = int(min(length, limit + 1))
    stream = environ["wsgi.input"]
    head = b""
    while len(head) < wanted and (chunk := stream.read(wanted - len(head))):
        head += chunk
    environ["wsgi.input"] = io.BufferedReader(_Replay(head, stream)) if len(head) > limit else io.BytesIO(head)
    return head


class _Replay(io.RawIOBase):
    """The part of a body that has been read, followed by the rest."""

    def __init__(self, head: bytes, rest: InputStream) -> None:
        self._head = io.BytesIO(head)
        self._rest = rest

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        chunk = self._head.read(len(buffer)) or self._rest.read(len(buffer))
        buffer[: len(chunk)] = chunk
        return len(chunk)
