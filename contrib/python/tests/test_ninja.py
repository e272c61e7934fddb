"""Django Ninja, whose functions return data, and whose views serve several methods."""

import sys
from collections.abc import Callable
from functools import partial
from typing import Any

import pytest
from django.http import HttpRequest, JsonResponse
from django.shortcuts import redirect
from django.urls import path
from django_project import MIDDLEWARE, on_django
from ninja import NinjaAPI, Router, Schema, Status
from ninja.decorators import decorate_view
from ninja.errors import HttpError
from ninja.pagination import paginate
from ninja.streaming import JSONL
from ninja.testing import TestClient
from pytest import LogCaptureFixture
from servers import call, statuses

from murmurate.django import limit

pytestmark = [pytest.mark.usefixtures("private"), pytest.mark.filterwarnings("ignore:Returning tuple")]
View = Callable[..., Any]
FORMS = ["below", "decorate_view below", "decorate_view above", "view mode", "operation mode"]
in_every_form = pytest.mark.parametrize("form", FORMS)
RESPONSES = {200: dict, 401: dict}


def answer(how: str) -> object:
    match how:
        case "status":
            return Status(401, {})
        case "tuple":
            return 401, {}
        case "response":
            return JsonResponse({}, status=401)
        case "raise":
            raise HttpError(401, "wrong password")
        case "good-status":
            return Status(200, {})
    return {}


def new_function(is_async: bool) -> View:
    def blocking(request: HttpRequest, how: str = "") -> object:
        return answer(how)

    async def awaiting(request: HttpRequest, how: str = "") -> object:
        return answer(how)

    return awaiting if is_async else blocking


def new_api(form: str, decorator: View, functions: dict[str, View]) -> NinjaAPI:
    """Serves /login with one function for each method."""
    api = NinjaAPI()
    if form.endswith("mode"):
        api.add_decorator(decorator, mode=form.split()[0])
    for method, function in functions.items():
        route = api.api_operation([method], "/login", response=RESPONSES)
        match form:
            case "below":
                route(decorator(function))
            case "decorate_view below":
                route(decorate_view(decorator)(function))
            case "decorate_view above":
                decorate_view(decorator)(route(function))
            case _:
                route(function)
    return api


def serve(api: NinjaAPI, interface: str = "wsgi", **settings: object) -> Any:
    return on_django(interface, [path("", api.urls)], **settings)


@in_every_form
@pytest.mark.parametrize(("interface", "is_async"), [("wsgi", False), ("asgi", True)])
def test_only_failures(form: str, interface: str, is_async: bool, caplog: LogCaptureFixture) -> None:
    api = new_api(form, limit("4/min", only_failures=True), {"POST": new_function(is_async)})
    with serve(api, interface) as server:
        assert statuses(server, *["POST /login", "POST /login?how=good-status"] * 3) == [200] * 6
        failures = [f"POST /login?how={how}" for how in ("status", "tuple", "response", "raise")]
        assert statuses(server, *failures, "POST /login") == [401, 401, 401, 401, 429]
    assert "only_failures" not in caplog.text


@in_every_form
@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("application", ["", "shop"])
def test_each_operation_has_its_counter(
    form: str, is_async: bool, application: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("MURMURATE_APPLICATION", application)
    functions = {method: new_function(is_async) for method in ("GET", "POST")}
    with serve(new_api(form, limit("2/min"), functions)) as server:
        assert statuses(server, *["GET /login"] * 3, *["POST /login"] * 3) == [200, 200, 429] * 2


def test_operations_with_limits_of_their_own() -> None:
    api = NinjaAPI()
    api.get("/login")(decorate_view(limit("3/min"))(new_function(False)))
    api.api_operation(["POST", "PUT"], "/login/")(decorate_view(limit("1/min"))(new_function(False)))
    with serve(api) as server:
        assert statuses(server, "GET /login", "GET /login", "POST /login/", "PUT /login/") == [200, 200, 200, 429]


@pytest.mark.parametrize("is_async", [False, True])
def test_limits_on_the_function_see_the_response_and_the_user(is_async: bool) -> None:
    by_user = limit("1/min", key=lambda request: request.auth, only_failures=lambda response: response.content != b"{}")
    api = NinjaAPI(auth=lambda request: request.GET["user"])
    api.post("/login", response=RESPONSES)(limit("9/min")(by_user(new_function(is_async))))
    with serve(api) as server:
        headers = call(server, "POST /login?user=a").headers
        assert (headers["RateLimit-Remaining"], headers["RateLimit"].count(";r=")) == ("0", 2)
        lines = ["POST /login?user=a&how=raise", "POST /login?user=a", "POST /login?user=b"]
        assert statuses(server, *lines) == [401, 429, 200]


@pytest.mark.parametrize("settings", [{}, {"MIDDLEWARE": [MIDDLEWARE], "MURMURATE": {"limit": "9/min"}}])
def test_an_error_counts_even_if_its_handler_redirects(settings: dict[str, object]) -> None:
    api = new_api("below", limit("1/min", only_failures=True), {"POST": new_function(False)})
    api.add_exception_handler(HttpError, lambda *_: redirect("/"))
    with serve(api, **settings) as server:
        assert statuses(server, "POST /login", "POST /login?how=raise", "POST /login") == [200, 302, 429]


def test_a_function_of_the_response_in_operation_mode_warns(caplog: LogCaptureFixture) -> None:
    api = new_api("operation mode", limit("2/min", only_failures=lambda _: False), {"POST": new_function(False)})
    with serve(api) as server:
        assert statuses(server, *["POST /login"] * 3) == [200, 200, 429]
    assert caplog.text.count('mode="view"') == 1


def test_operation_mode_knows_an_operations_only_status() -> None:
    api = NinjaAPI()
    api.add_decorator(limit("1/min", only_failures=True))
    api.post("/login", response={401: dict})(new_function(False))
    with serve(api) as server:
        assert statuses(server, "POST /login", "POST /login") == [401, 429]


def test_a_router_that_is_mounted_twice_in_operation_mode() -> None:
    router = Router()
    router.add_decorator(limit("1/min", only_failures=True))
    router.post("/login", response=RESPONSES)(new_function(False))
    api = NinjaAPI()
    for prefix in ("v1", "v2"):
        api.add_router(prefix, router, url_name_prefix=prefix)
    with serve(api) as server:
        for line in ("POST /v1/login", "POST /v2/login"):
            assert statuses(server, line, line, f"{line}?how=status", line) == [200, 200, 401, 429]


def test_a_ninja_without_decorate_view_limits_and_warns(
    monkeypatch: pytest.MonkeyPatch, caplog: LogCaptureFixture
) -> None:
    monkeypatch.setitem(sys.modules, "ninja.decorators", None)
    with serve(new_api("below", limit("1/min", only_failures=True), {"POST": new_function(False)})) as server:
        assert statuses(server, "POST /login", "POST /login") == [200, 429]
    assert "only_failures counts its successes too" in caplog.text


class Item(Schema):
    number: int


@pytest.mark.parametrize("debug", [False, True])
def test_a_denial_is_not_taken_for_data(debug: bool) -> None:
    api = NinjaAPI()

    @api.get("/stream", response=JSONL[Item])
    @limit("1/min")
    def stream(request: HttpRequest) -> Any:
        yield {"number": 1}

    @api.get("/pages", response=list[Item])
    @paginate
    @limit("1/min")
    async def pages(request: HttpRequest) -> Any:
        return [{"number": 1}]

    with serve(api, DEBUG=debug) as server:
        assert statuses(server, "GET /stream", "GET /stream", "GET /pages", "GET /pages") == [200, 429, 200, 429]


def test_an_async_stream_needs_decorate_view(caplog: LogCaptureFixture) -> None:
    async def stream(request: HttpRequest) -> Any:
        yield {"number": 1}

    api = NinjaAPI()
    api.get("/", response=JSONL[Item])(decorate_view(limit("1/min"))(stream))
    with serve(api, "asgi") as server:
        assert statuses(server, "GET /", "GET /") == [200, 429]
    assert "use decorate_view" not in caplog.text
    limit("1/min")(stream)
    assert "use decorate_view" in caplog.text


def test_a_limit_above_the_route_warns(caplog: LogCaptureFixture) -> None:
    api = NinjaAPI()

    @limit("1/min")
    @api.post("/login")
    def login(request: HttpRequest) -> None: ...

    assert "put @limit below" in caplog.text


@in_every_form
def test_ninjas_test_client(form: str, caplog: LogCaptureFixture) -> None:
    functions = {"GET": lambda request: {}, "POST": new_function(False)}
    client = TestClient(new_api(form, limit("1/min", only_failures=True), functions))
    post = partial(client.post, "/login")
    assert [post().status_code, post(query_params={"how": "status"}).status_code, post().status_code] == [200, 401, 429]
    assert client.get("/login").status_code == 200
    assert "put @limit below" not in caplog.text
