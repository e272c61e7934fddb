"""Middleware for WSGI applications."""

import io
import math
import sys
import wsgiref.headers
from collections.abc import Callable, Container, Iterable, Iterator
from http.client import responses
from typing import Any, Unpack
from wsgiref.types import InputStream, StartResponse, WSGIApplication, WSGIEnvironment

from ._body.buffer import Allowance, BrokenBodyError, UnreadableBodyError, check_size, parse_length
from ._client import Client
from ._failures import ResponseHead
from ._flask_static import StaticFiles
from ._gate import Gate
from ._incoming import COMMON_HEADERS, UNIX_PEER, Headers, Incoming
from ._names import APPLICATION, Place, django_place
from ._options import MiddlewareOptions
from ._paths import describe_paths
from ._proxies import is_under_uvicorn
from ._start import check_start
from ._threads import run
from ._verdict import Pass, Refusal, with_limits

_CHUNK_BYTES = 64 << 10
# The entry of a Flask application's `extensions` that lists the limits on the whole application.
APPLICATION_LIMITS = "murmurate.application_limits"
# How many layers of middleware are searched for the application.
_MAX_WRAPPERS = 32
_CONTENT_HEADERS = ("CONTENT_TYPE", "CONTENT_LENGTH")
_COMMON_VARIABLES = frozenset("HTTP_" + name.upper().replace("-", "_") for name in COMMON_HEADERS)
# The longest header names whose spellings may mix - and _. Callers choose the names, and each word doubles the work.
_MAX_MIXED_WORDS = 5
_MAX_MIXED_LENGTH = 64
# REMOTE_ADDR on a Unix socket under gunicorn, Werkzeug and Waitress.
_UNIX_ADDRESSES = ("", "<local>", "localhost")


class WSGIMiddleware:
    """Applies a `limit` or the nodes' policies to requests."""

    def __init__(
        self,
        app: WSGIApplication,
        *,
        client: Client | None = None,
        **options: Unpack[MiddlewareOptions[WSGIEnvironment]],
    ) -> None:
        self.app = app
        self._gate: Gate[WSGIEnvironment] = Gate(Client, client, options)
        application = _wrapped_application(app)
        self._place = _application_place(application)
        check_start((gate, self._place) for gate in _gates_around(self, application))
        # Policies choose their paths themselves.
        has_static_files = _is_flask(application) and hasattr(application, "static_folder")
        skips_static_files = has_static_files and options.get("limit") is not None
        self._static_files = StaticFiles(application) if skips_static_files else None

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        is_static = self._static_files is not None and self._static_files.has(environ)
        verdict = run(self._gate.enter(environ, environ, WSGIRequest(environ), self._place, exempt=is_static))
        if isinstance(verdict, Refusal):
            return self._refuse(environ, start_response, verdict)
        if not verdict.admission._is_plain:
            run(verdict.admission._take_turn(verdict.admission._calls.runtime.sleep))
        response = _Response(verdict, start_response)
        try:
            response.body = self.app(environ, response.start)
        except BaseException:
            response.close()
            raise
        decision = verdict.admission._grant
        # A server can use sendfile only for a body that is not wrapped.
        return response if decision.lease or decision.receipt or verdict.refund else response.body

    def _refuse(self, environ: WSGIEnvironment, start_response: StartResponse, refusal: Refusal) -> Iterable[bytes]:
        response: WSGIApplication | None = run(self._gate.own_denial(environ, refusal))
        denial_status = f"{refusal.status} {responses.get(refusal.status, 'Denied')}"
        if response is None:
            start_response(denial_status, list(refusal.headers))
            return [] if environ["REQUEST_METHOD"] == "HEAD" else [refusal.body]
        if not callable(response):
            raise TypeError("on_denied: expected it to return a WSGI application, such as Werkzeug's Response")

        def start(status: str, headers: Headers, exc_info: Any = None) -> Callable[[bytes], object]:
            if refusal.status_for(int(status[:3])) == refusal.status:
                status = denial_status
            return start_response(status, [*headers, *refusal.headers_beside(name for name, _ in headers)], exc_info)

        return response(environ, start)


class _Response:
    """Adds the headers to a response, and ends the admission with its body."""

    def __init__(self, verdict: Pass, start_response: StartResponse) -> None:
        self.body: Iterable[bytes] = ()
        self._verdict = verdict
        self._start_response = start_response
        self._unsent = math.inf
        self._raised = False
        self._head: ResponseHead | None = None

    def start(self, status: str, headers: Headers, exc_info: Any = None) -> Callable[[bytes], object]:
        self._raised = status.startswith("500")  # frameworks catch what a handler raises
        if self._verdict.refund:
            lines = [(str(name), str(value)) for name, value in headers]  # wsgiref refuses subclasses of str
            self._head = ResponseHead(int(status[:3]), wsgiref.headers.Headers(lines))
        own = {name.lower(): value for name, value in headers}
        length = parse_length(str(own.get("content-length", "")))
        self._unsent = math.inf if length is None else length
        return self._start_response(status, with_limits(headers, int(status[:3]), [self._verdict]), exc_info)

    def __iter__(self) -> Iterator[bytes]:
        for chunk in self.body:
            if chunk:
                self._judge()
            self._unsent -= len(chunk)
            if self._unsent <= 0:
                run(self._verdict.admission._release())  # before the caller can send its next request
            yield chunk
        self._unsent = 0
        self._judge()
        run(self._verdict.admission._release())

    def _judge(self) -> None:
        """Until the body begins, the application can still raise or change its status."""
        if self._verdict.refund and self._head:
            run(self._verdict.judge(self._head))

    def close(self) -> None:
        try:
            if hasattr(self.body, "close"):
                self.body.close()  # may report costs
        finally:
            run(self._verdict.admission._end(aborted=self._raised or self._unsent > 0))


def _wrapped_application(app: Any) -> Any:
    """Finds the application inside layers of middleware."""
    for _ in range(_MAX_WRAPPERS):
        app = getattr(app, "__self__", app)  # Flask's wsgi_app is a method
        if _is_flask(app) or not hasattr(app, "app"):
            break
        app = app.app
    return app


def _is_flask(app: object) -> bool:
    return hasattr(app, "url_map") and hasattr(app, "name")


def _gates_around(layer: Any, application: Any) -> list[Gate[Any]]:
    """Returns the gates of the middleware from `layer` inward, and the limits on a whole Flask application."""
    gates: list[Gate[Any]] = []
    for _ in range(_MAX_WRAPPERS):
        if isinstance(layer, WSGIMiddleware):
            gates.append(layer._gate)
        layer = getattr(layer, "app", None)
    if _is_flask(application):
        gates += getattr(application, "extensions", {}).get(APPLICATION_LIMITS, [])
    return gates


def _application_place(app: Any) -> Place:
    """SCRIPT_NAME cannot serve, since a header may set it."""
    if _is_flask(app):
        return Place(APPLICATION.label, str(app.name))
    if type(app).__module__.startswith("django."):
        return django_place(sys.modules["django.conf"].settings)
    return APPLICATION


class WSGIRequest(Incoming):
    proxy_advice = "wrap the application in Werkzeug's ProxyFix, outside any rate limit middleware"
    no_proxy_advice = "wrap the application in ProxyFix(app, x_for=0, x_proto=0), outside any rate limit middleware"

    def __init__(self, environ: WSGIEnvironment) -> None:
        self.method = environ.get("REQUEST_METHOD", "GET")
        self.peer = _peer(environ)
        self._environ = environ

    def has_proxy_setting(self) -> bool:
        is_asgi = "wsgi.version" not in self._environ  # Django's META
        return "werkzeug.proxy_fix.orig" in self._environ or (is_asgi and is_under_uvicorn())

    def paths(self) -> dict[str, object]:
        environ = self._environ
        # PEP 3333 gives only the decoded path, but the common servers add the original.
        sent = _bytes(environ.get("RAW_URI") or environ.get("REQUEST_URI"))
        routed = _bytes(environ.get("PATH_INFO"))
        return describe_paths(sent=sent, prefix=_bytes(environ.get("SCRIPT_NAME")), routed=routed, mounted=routed)

    def query(self) -> str:
        return _bytes(self._environ.get("QUERY_STRING")).decode("latin-1")

    def headers(self) -> Headers:
        values = self._header_values(omitted=())
        values.setdefault("HOST", self._environ.get("SERVER_NAME"))
        return _spelled(values, _spellings)

    def uncommon_headers(self) -> Headers:
        values = self._header_values(omitted=_COMMON_VARIABLES)
        del values["CONTENT_LENGTH"]
        return _spelled(values, _unmixed_spellings)

    async def peek_body(self, allowance: Allowance) -> bytes:
        return await peek_body(self._environ, allowance)

    def _header_values(self, omitted: Container[str]) -> dict[str, object]:
        environ = self._environ
        names = [name for name in environ if name.startswith("HTTP_") and name not in omitted]
        values = {name.removeprefix("HTTP_"): environ[name] for name in names}
        for name in _CONTENT_HEADERS:
            # Frameworks ignore HTTP_CONTENT_TYPE, which some servers make of a caller's Content_Type.
            values[name] = environ.get(name) or None
        return values


def _bytes(value: object) -> bytes:
    """Servers store one character for each byte, but a middleware may have stored any text."""
    text = "" if value is None else str(value)
    try:
        return text.encode("latin-1")
    except UnicodeEncodeError:
        return text.encode(errors="replace")


def _peer(environ: WSGIEnvironment) -> str | None:
    address: str | None = environ.get("REMOTE_ADDR")
    if address is None:
        return None
    is_unix = address in _UNIX_ADDRESSES or address.startswith(("/", "unix:"))
    return UNIX_PEER if is_unix else address


def _spelled(values: dict[str, object], spellings: Callable[[str], list[str]]) -> Headers:
    headers = {}
    for name, value in values.items():
        if value is None:
            continue
        text = _bytes(value).decode("latin-1")
        for spelling in spellings(_bytes(name).lower().decode("latin-1")):
            headers[spelling] = text
    return list(headers.items())


def _spellings(underscored: str) -> list[str]:
    """A handler finds a header as X-Api-Key, X-Api_Key or X_Api_Key, so a policy must too."""
    words = underscored.split("_")
    if len(words) > _MAX_MIXED_WORDS or len(underscored) > _MAX_MIXED_LENGTH:
        return _unmixed_spellings(underscored)
    spellings = words[:1]
    for word in words[1:]:
        spellings = [start + separator + word for start in spellings for separator in "-_"]
    return spellings


def _unmixed_spellings(underscored: str) -> list[str]:
    return [underscored.replace("_", "-"), underscored]


def _declared_length(environ: WSGIEnvironment) -> int:
    length = parse_length(str(environ.get("CONTENT_LENGTH") or 0))
    if length is None:
        raise UnreadableBodyError("the Content-Length is not a number")
    check_size(length)
    return int(length)


async def peek_body(environ: WSGIEnvironment, allowance: Allowance) -> bytes:
    declared = _declared_length(environ)
    # Reading past the declared length can block, unless the server ends the stream itself.
    is_terminated = environ.get("wsgi.input_terminated")
    if "HTTP_TRANSFER_ENCODING" in environ and not is_terminated and not declared:
        raise UnreadableBodyError("the server does not decode chunked bodies; send a Content-Length")
    end = math.inf if is_terminated else declared

    stream = environ["wsgi.input"]
    body = io.BytesIO()
    try:
        while body.tell() < end:
            chunk = stream.read(min(_CHUNK_BYTES, end - body.tell()))
            if not chunk:
                break
            body.write(chunk)
            allowance.cover(body)
    except OSError as error:
        raise BrokenBodyError from error
    except UnreadableBodyError:
        environ["wsgi.input"] = io.BufferedReader(_Replay(body.getvalue(), stream))
        raise

    content = body.getvalue()
    environ["wsgi.input"] = io.BytesIO(content)
    expects_content = declared > 0 or "HTTP_TRANSFER_ENCODING" in environ
    if expects_content and not content:
        raise UnreadableBodyError("the body is missing, or was read before the rate limit middleware could")
    return content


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
