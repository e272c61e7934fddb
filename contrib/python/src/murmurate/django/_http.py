"""Translates between the gate and Django's requests and responses."""

# Django has no type hints.
# mypy: disable-error-code="import-untyped"

from dataclasses import replace
from functools import partial
from typing import Any
from urllib.parse import urlencode

from asgiref.sync import async_to_sync, iscoroutinefunction
from django.http import HttpRequest, HttpResponse, HttpResponseBase

from .. import _asgi, _wsgi
from .._body.buffer import Allowance, UnreadableBodyError
from .._fields import JSON
from .._gate import Gate, Headers, Incoming, Pass, Refusal, stacked_headers
from .._limit import Place
from .._threads import run

# Where a request keeps the passes whose headers its response has yet to get.
PASSES_KEY = "murmurate.passes"


def blocking(options: JSON) -> Any:
    """Returns the options with their async functions made callable from the thread that decides."""

    def call(function: Any, request: HttpRequest) -> Any:
        return async_to_sync(function)(request)

    return {name: partial(call, value) if iscoroutinefunction(value) else value for name, value in options.items()}


def enter(gate: Gate[HttpRequest], request: HttpRequest, place: Place) -> Pass | Refusal:
    """Decides a request, and stores its admission in request.META."""
    # ASGIMiddleware around Django has left its records in the scope.
    for name, value in _scope(request).items():
        if name.startswith("murmurate."):
            request.META.setdefault(name, value)

    verdict = run(gate.enter(request, request.META, _describe(request), place))
    if isinstance(verdict, Pass):
        request.META[PASSES_KEY] = (*request.META.get(PASSES_KEY, ()), verdict)
    return verdict


def denial(refusal: Refusal) -> HttpResponse:
    response = HttpResponse(refusal.body, status=refusal.status)
    del response["Content-Type"]
    _append(response, refusal.headers)
    return response


def add_headers(request: HttpRequest, response: HttpResponseBase) -> None:
    """Gives a response the headers of all the limits that its request has passed."""
    if isinstance(response, HttpResponseBase):  # Django explains a view's other results better
        _append(response, stacked_headers(request.META.pop(PASSES_KEY, ()), response.headers))


def _append(response: HttpResponseBase, headers: Headers) -> None:
    for name, value in headers:
        response[name] = f"{response[name]}, {value}" if name in response else value


def _scope(request: HttpRequest) -> dict[str, Any]:
    """Returns the ASGI scope, which is empty under WSGI. There, OAuth libraries use the attribute for a string."""
    scope = getattr(request, "scope", None)
    return scope if isinstance(scope, dict) else {}


def _describe(request: HttpRequest) -> Incoming:
    """Describes a request by its META, which is what views read and earlier middleware changes, also under ASGI."""
    scope = _scope(request)
    environ = {
        **request.META,
        "REQUEST_METHOD": request.method or "GET",
        # Django has decoded these two as UTF-8.
        "SCRIPT_NAME": _undecoded(request.META.get("SCRIPT_NAME") or ""),
        "PATH_INFO": _undecoded(request.path_info),
    }
    if scope:
        environ["RAW_URI"] = (scope.get("raw_path") or b"").decode("latin-1")
        environ["QUERY_STRING"] = _undecoded(environ["QUERY_STRING"])
        environ.setdefault("REMOTE_ADDR", _asgi.peer_of(scope))
    if request.encoding:
        # Under WSGI, Django decodes even the query with the charset in the caller's Content-Type.
        environ["QUERY_STRING"] = urlencode(list(request.GET.lists()), doseq=True, errors="replace")
    return replace(_wsgi.describe(environ), peek_body=partial(_peek_body, request))


def _undecoded(text: str) -> str:
    return text.encode(errors="replace").decode("latin-1")


async def _peek_body(request: HttpRequest, allowance: Allowance) -> bytes:
    if hasattr(request, "_body"):
        return bytes(request.body)
    if request._read_started:
        raise UnreadableBodyError("the body was read before the rate limit middleware could")

    # request.body would refuse file uploads above DATA_UPLOAD_MAX_MEMORY_SIZE, which views may accept.
    environ = {
        "CONTENT_LENGTH": request.META.get("CONTENT_LENGTH"),
        "wsgi.input": request._stream,
        "wsgi.input_terminated": True,
    }
    try:
        return await _wsgi.peek_body(environ, allowance)
    finally:
        request._stream = environ["wsgi.input"]
