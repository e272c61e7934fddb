"""The Django decorator and middleware, under WSGI and ASGI."""

import asyncio
import json
from functools import partial

import pytest
from django.core.exceptions import ImproperlyConfigured
from django.http import Http404, HttpResponse, JsonResponse, StreamingHttpResponse
from django.test import RequestFactory
from django.urls import path
from django.utils.asyncio import async_unsafe
from django.utils.decorators import method_decorator
from django.views import View
from django_project import MIDDLEWARE, on_django
from echo import django_patterns
from harness import STRICT, eventually
from rest_framework.decorators import action, api_view
from rest_framework.response import Response
from rest_framework.routers import DefaultRouter
from rest_framework.viewsets import ViewSet
from servers import call, connect, exchange, raw_request, statuses
from spellings import MULTIPART

from murmurate import Client, admission_of
from murmurate.django import limit


@pytest.fixture(params=["wsgi", "asgi"])
def serve(request):
    return partial(on_django, request.param)


def ok(request):
    return HttpResponse()


async def ok_async(request):
    return HttpResponse()


@async_unsafe  # like the query behind request.user
def user(request):
    return request.GET.get("user")


async def user_async(request):
    await asyncio.sleep(0)
    return request.GET.get("user")


def test_stacked_limits_on_functions(private, serve):
    views = [limit("1/min", key=key)(limit("2/min")(view)) for view in (ok, ok_async) for key in (user, user_async)]
    with serve([path(str(number), view) for number, view in enumerate(views)]) as server:
        for number in range(len(views)):
            responses = [call(server, f"GET /{number}?user={name}") for name in "aabc"]
            assert [response.status for response in responses] == [200, 429, 200, 429]
            assert responses[0].headers["RateLimit-Remaining"] == "0"
            assert responses[0].headers["RateLimit-Policy"].count(";q=") == 2
            assert responses[1].headers["Content-Type"] == "application/problem+json"
            assert json.loads(responses[1].body)["status"] == 429


class Blocking(View):
    def get(self, request):
        return HttpResponse()

    def post(self, request):
        return HttpResponse()


class Async(View):
    async def get(self, request):
        return HttpResponse()

    async def post(self, request):
        return HttpResponse()


@pytest.mark.parametrize("base", [Blocking, Async])
def test_view_classes(private, serve, base):
    @limit("1/min")
    class Whole(base):
        pass

    @method_decorator(limit("1/min"), name="dispatch")
    class Dispatch(base):
        pass

    class Each(base):
        get = limit("1/min")(base.get)
        post = method_decorator(limit("1/min"))(base.post)

    patterns = [path(view.__name__, view.as_view()) for view in (Whole, Dispatch, Each)]
    with serve([*patterns, path("Routed", limit("1/min")(base.as_view()))]) as server:
        for name in ("Whole", "Dispatch", "Routed"):
            assert statuses(server, f"GET /{name}", f"POST /{name}") == [200, 429]
        assert statuses(server, "GET /Each", "HEAD /Each", "POST /Each", "POST /Each") == [200, 429, 200, 429]


def test_rest_framework(private, serve):
    @api_view()
    @limit("1/min", key=lambda request: request.query_params["user"])
    def function(request):
        return Response({})

    class Users(ViewSet):
        @limit("1/min")
        def retrieve(self, request, **_):
            return Response({})

        @limit("1/min")
        @action(detail=False)
        def recent(self, request, **_):
            return Response({})

    router = DefaultRouter()
    router.register("users", Users, basename="user")
    with serve([path("f", function), *router.urls]) as server:
        assert call(server, "GET /f?user=a").headers["RateLimit-Remaining"] == "0"
        assert statuses(server, "GET /f?user=a", "GET /f?user=b") == [429, 200]
        assert statuses(server, "GET /users/1/", "GET /users/2/", "GET /users/1.json") == [200, 429, 429]
        assert statuses(server, "GET /users/recent.json", "GET /users/recent/") == [200, 429]


def test_a_view_that_is_called_directly(private):
    view = limit("1/min")(ok)
    assert [view(RequestFactory().get("/")).status_code for _ in range(2)] == [200, 429]


def test_middleware_with_a_limit(private, serve):
    @limit("1/min")
    def missing(request):
        raise Http404

    options = {"limit": "3/min", "key": "test_django.user"}
    with serve([path("a", missing), path("b", ok_async)], MIDDLEWARE=[MIDDLEWARE], MURMURATE=options) as server:
        assert call(server, "GET /a").headers["RateLimit-Remaining"] == "0"
        assert statuses(server, "GET /a", "GET /b", "GET /b", "GET /b?user=a") == [429, 200, 429, 200]


@pytest.mark.parametrize("setting", ["5/min", {"limit": "5"}, {"LIMIT": "5/min"}, {"key": "ip"}, {"name": "a"}])
def test_a_wrong_setting_fails_at_start(setting):
    project = on_django("wsgi", [], MIDDLEWARE=[MIDDLEWARE], MURMURATE=setting)
    with pytest.raises(ImproperlyConfigured, match=r"settings\.MURMURATE"), project:
        pass


@pytest.fixture
def settling(node, key):
    options = {"client": Client(node, **STRICT), "policy": "work", "key": lambda _: key, "settle": True}
    return {"MIDDLEWARE": [MIDDLEWARE], "MURMURATE": {**options, "charge": lambda _: {"costs": {"tokens": 100}}}}


def report(request):
    admission_of(request.META).report(costs={"tokens": 7})


@pytest.mark.filterwarnings("ignore:StreamingHttpResponse must consume")
def test_middleware_settles_and_releases(serve, settling, usage):
    def fails(request):
        report(request)
        raise RuntimeError

    def chunks(request):
        yield f"{usage('work')[1]} slot"
        report(request)

    async def chunks_async(request):
        for chunk in chunks(request):
            yield chunk

    patterns = [
        path("fails", fails),
        path("stream", lambda request: StreamingHttpResponse(chunks(request))),
        path("async", lambda request: StreamingHttpResponse(chunks_async(request))),
    ]
    with serve(patterns, **settling) as server:
        assert call(server, "GET /fails").status == 500
        assert call(server, "GET /stream").body == "1 slot"
        assert call(server, "GET /async").body == "1 slot"
        assert usage("work") == [21, 0]


def test_middleware_releases_when_the_caller_leaves(settling, usage):
    entered = []

    async def hangs(request):
        report(request)
        entered.append(request)
        await asyncio.Event().wait()

    with on_django("asgi", [path("", hangs)], **settling) as server:
        with connect(server) as connection:
            connection.sendall(raw_request("/"))
            eventually(lambda: len(entered), 1)
            assert statuses(server, "GET /") == [429]
            assert usage("work") == [100, 1]
        eventually(lambda: usage("work"), [7, 0])


def test_middleware_reads_what_django_reads(serve, echo_node, used, key):
    part = "--edge\r\nContent-Disposition: form-data; name={}\r\n\r\n{}\r\n"
    upload = part.format("file; filename=a", "x" * 3_000_000) + part.format("user", f"a{key}") + "--edge--\r\n"
    requests = {
        "form": raw_request("/form", [("Content-Type", MULTIPART)], upload.encode()),
        "query": raw_request(f"/query?user=%2BAGE-{key}", [("Content-Type", "text/plain; charset=utf-7")]),
    }
    options = {"client": Client(echo_node, **STRICT)}
    with serve(django_patterns(), MIDDLEWARE=[MIDDLEWARE], MURMURATE=options) as server:
        for policy, request in requests.items():
            value = json.loads(exchange(server, request).body)["value"]
            assert value.endswith(key)  # the charset applies to the query only under WSGI
            assert used(policy, value) == 1


def as_json(view):
    """Makes the response from a view's data."""

    def wrapper(request):
        data, status = view(request)
        return JsonResponse(data, status=status)

    return wrapper


def returns_data(request):
    return {}, int(request.GET["status"])


def test_only_failures_on_a_view_that_returns_data(private, serve, caplog):
    inner = limit("1/min", only_failures=True)
    patterns = [path("alone", as_json(inner(returns_data))), path("in", limit("9/h")(as_json(inner(returns_data))))]
    with serve(patterns) as server:
        assert statuses(server, "GET /in?status=200", "GET /in?status=200", "GET /in?status=401") == [200, 200, 401]
        assert "only_failures" not in caplog.text
        assert statuses(server, "GET /alone?status=200") == [200]
        assert caplog.text.count("put the limit above the decorator that makes the response") == 1


@pytest.mark.parametrize("application", ["", "shop"])
@pytest.mark.parametrize("reused", [False, True])
def test_handlers_with_one_name_count_apart(private, application, reused):
    def without_wraps(method):
        return lambda self, request: method(self, request)

    first = limit("1/min", application=application)
    second = first if reused else limit("1/min", application=application)

    class Login(View):
        get = first(without_wraps(Blocking.get))
        post = second(without_wraps(Blocking.post))

    with on_django("wsgi", [path("", Login.as_view())]) as server:
        assert statuses(server, "GET /", "HEAD /", "POST /", "POST /") == [200, 429, 200, 429]
